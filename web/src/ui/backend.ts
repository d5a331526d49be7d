/**
 * What the front end needs from a back end. `src/http` implements it with the HTTP API, and the browser app with a worker.
 * An optional member is a capability: the front end shows the control for it only where the back end has it.
 * All times are seconds from the first frame of the source.
 */
import type { FunctionComponent } from "preact";
import type { StyleOptions } from "./style-options.ts";

export type Quality = "draft" | "standard" | "best";

/** The options of a job, named as in the HTTP API. Null leaves the value to the style or the back end. */
export interface Options extends StyleOptions {
  style: string;
  /** Faces that stay undrawn, each as a `Face.point`. */
  keep_face: string[] | null;
  /** Colours, eye designs, lips, beards and glasses; see `characters.ts`. */
  character: string[] | null;
  /** Selected things, each with its action; see `selections.ts`. */
  object: string[] | null;
  /** `mask` and `painted` are ids of sources. Keyframes lie over `style`, unless that is "painted". */
  mask: string | null;
  /** `ID@SECONDS` binds an image to a frame. */
  painted: string[] | null;
  propagation: "cels" | "flow" | null;
  quality: Quality | null;
  /** Shorter side of the result, in pixels. */
  size: number | null;
  start: number | null;
  duration: number | null;
  /** Null is MP4 for a video and PNG for an image. */
  format: string | null;
  hdr: "keep" | null;
  /** Needs `Backend.cuts`. */
  shots: ShotOptions[] | null;
}

/** Options that override a job's in the shot that contains the time `at`. `cut` adds or removes a cut there. */
export type ShotOptions = { at: number; cut?: boolean } & Partial<Omit<Options, "shots">>;

export interface Style {
  name: string;
  description: string;
  nonCommercial?: boolean;
  /** The values that null options take with this style. */
  defaults?: Partial<Options>;
  /** Options that have no effect with this style. */
  inert?: (keyof Options)[];
}

export interface Capabilities {
  /** The first one is the default. */
  styles: Style[];
  /** The options that have an effect, besides `style`. `start` stands for trimming. */
  options: (keyof Options)[];
  /** Values of `format`, for videos and images. */
  formats: string[];
}

export interface Source {
  id: string;
  title: string;
  width: number;
  height: number;
  /** Frames per second. */
  rate: number;
  /** 1 for an image. */
  frames: number;
  isImage: boolean;
  hdr?: boolean;
  /** Whether it is a video with transparency, whose default format is WebM. */
  transparent?: boolean;
  /** The time to show first. */
  poster?: number;
  /** Shown below the preview, in the user's language. */
  warning?: string;
}

export interface Progress {
  /** From 0 to 1; null while it is unknown. */
  fraction: number | null;
  secondsLeft?: number | null;
  /** Replaces the remaining time, in the user's language. */
  label?: string;
}

export interface Keyframes {
  times: number[];
  /** Where another keyframe would help most. */
  next: number | null;
  /** They are a layer, through which a style can show. */
  transparent?: boolean;
}

/** A painted frame, or one panel of a sheet. `image` and `aligned` are ids of sources. */
export interface Painting {
  image: string;
  /** The image, warped onto its frame. */
  aligned?: string;
  /** Null leaves the frame to the back end. */
  time: number | null;
  /** Why it is left out. */
  problem: "mismatch" | "unpainted" | null;
}

/** `list` has ids of sources. `missing` has the starts of the shots without a panel, and `completeCount` panels would cover those too. */
export type Sheets = { list: string[]; missing?: number[]; completeCount?: number | null };

export type Trim = Pick<Options, "start" | "duration">;

/** A circle in fractions of the frame. `chosen_by` lists the points in `keep_face` and `character` that mean this face, and `kept_by` those that keep it. */
export type Face = {
  x: number;
  y: number;
  radius_x: number;
  radius_y: number;
  point: string;
  chosen_by: string[];
  kept_by: string[];
  /** The values of `character` that say who it is in its shot. */
  named_by: string[];
  /** A point that stands for its person, if that is known. */
  character: string | null;
  /** In the cast: all points at which this person was seen, the best first. */
  points?: string[];
  /** The time of its frame. */
  at: number;
};

/** The times at which something begins and ends. */
export type Span = [start: number, end: number];

/** An object has been followed through `covered` so far, and was found in `spans`. */
export type Followed = Progress & { covered?: Span; spans: Span[] };

/** Below 1, `leadIn` is the analysed fraction of the shot before the frame; asking again continues. Until then, sky and light are provisional. */
export type Still = { image: ImageBitmap; notes?: Note[]; leadIn?: number };

/** A remark about a result. One with a code is translated. */
export type Note = { text: string; code?: string | null };

export interface Job {
  id: string;
  source: Pick<Source, "id" | "title" | "isImage">;
  /** As submitted: the front end finds a clip's job by comparing them. */
  options: Options;
  state: "queued" | "running" | "stopped" | "failed" | "done";
  progress?: Progress;
  /** The newest stylized frame of a running job. The front end doesn't close the image. */
  latest?: { at: number; image: ImageBitmap };
  error?: Failure;
  result?: {
    url: string;
    name: string;
    bytes: number;
    posterUrl?: string;
    seconds?: number;
    keyframeSeconds?: number;
    notes?: Note[];
  };
  command?: string;
  keyframes?: Keyframes;
  flicker?: {
    verdict: string;
    warnings: string[];
    rows: (Record<"key" | "label" | "source" | "output" | "better", string> & { limit?: string })[];
  };
}

/** A file that the browser can show. `offset` is the time in it at which the result begins. */
export type View = { url: string; offset: number };

/** `with` and `without` are stylized with and without deflickering. */
export type Track = "source" | "with" | "without";

/** A few seconds that can be played while they are rendered. */
export interface MotionPreview extends Progress {
  /** Frames that are ready. `without` may stay 0. */
  ready: Record<Track, number>;
  /** Sky and light may differ from those of the result. */
  provisional?: boolean;
  frame(track: Track, index: number): Promise<Blob>;
}

export interface Preset {
  id: string;
  name: string;
  options: Partial<Options>;
  imageUrl: string;
  /** The preset as a style file. */
  fileUrl?: string;
  command?: string;
}

/** A video for sharing. `both` shows the source and the result next to each other. */
export type Export = {
  shape: "9:16" | "4:5" | "1:1" | "source";
  layout: "wipe" | "both" | "result";
  crop: "follow" | "centre" | `${number}%`;
  /** A cropped video is as wide as the source's shorter side, up to 1080 pixels, or always 1080. */
  size: "auto" | "1080p";
};

/** A fix for an error: the options with which the job would succeed. */
export type Offer = { label: string; settings: Partial<Options> };

/** An error for the user. An English message is introduced by a translation of its kind (see `errors.tsx`). */
export type Failure = Error & { translated?: boolean; offers?: Offer[]; status?: number };

/** The shorter side of `thumbnail` and `draft` is about 216 pixels, and `background` is as large as `screen`. `thumbnail` and `background` may wait for all other sizes. */
export type StillSize = "thumbnail" | "background" | "draft" | "screen" | "full";

/** `quality`, `width` and `height` are those of the result, where the back end chooses them. */
export type Estimate = { seconds: number | null; quality?: Quality; width?: number; height?: number };

export interface OpenRequest {
  signal?: AbortSignal;
  onProgress?(progress: Progress): void;
  /** The file is a painted keyframe. */
  keyframe?: boolean;
}

export interface Backend {
  /** Jobs continue without the page. If not, the front end keeps the screen awake and warns before unsaved work is lost. */
  persistent: boolean;
  /** `showcase` is a video or an image in a 2 × 2 grid: the source, then `styles`. */
  example: { clip: string; showcase: string; styles: string[] };
  /** Longer videos are trimmed to so many seconds when they are opened. */
  defaultDuration?: number;
  /** The largest shorter side of a result, in pixels. */
  maxSize?: number;
  /** An export's crop can follow the main person, or be positioned. If not, it stays in the centre. */
  followsPeople?: boolean;
  /** Images can be exported too: a wipe as a video, and the other layouts as JPEG. */
  exportsImages?: boolean;
  /** A service worker to show notifications on Android, if the page has none. */
  notificationWorker?: string;
  /** Parts of the page that only this back end has. They may import from `src/ui`. */
  slots?: Partial<Record<"header" | "landing" | "messages" | "options" | "footer", FunctionComponent>>;

  /** Called once, before anything is shown. `onJobs` gets a new array, newest job first, whenever a job changes. */
  connect(onJobs: (jobs: Job[]) => void): Promise<Capabilities>;
  /** Several sources can be open at once. */
  open(file: File, request?: OpenRequest): Promise<Source>;
  /** One frame; without options, that of the source. The caller owns the image. `patient` allows more time for `leadIn`. */
  still(source: Source, at: number, options: Options | null, size: StillSize, patient?: boolean): Promise<Still>;
  /** A camera frame, stylized. It closes `image`. */
  live(image: ImageBitmap, options: Options): Promise<ImageBitmap>;
  estimate(source: Source, options: Options): Promise<Estimate>;
  /**
   * Queues a job. `submit` and `control` call `onJobs` before they resolve.
   * With `omitsObjects`, the result gets a note that its style can't draw some of the user's objects.
   */
  submit(source: Job["source"], options: Options, omitsObjects?: boolean): Promise<void>;
  /** `resume` may start again from the first frame. `restore` undoes the last `remove`. */
  control(job: Job, action: "cancel" | "resume" | "remove" | "restore"): Promise<void>;
  /** A finished job for playback. If the browser can't play the source, the result is shown alone. */
  views(job: Job): Promise<{ source: View; result: View; rate: number }>;
  /** Makes a video for sharing, and returns its URL. */
  export(job: Job, what: Export, onProgress: (progress: Progress) => void): Promise<string>;

  /** One frame of an export. Without it, the centre of the result's poster is shown. */
  exportPreviewUrl?(job: Job, what: Export): string;
  /** The faces in a frame, from left to right. */
  faces?(source: Source, at: number, options: Options): Promise<Face[]>;
  /** One face of each person, including the one at `point`. Null means that it isn't known yet; asking again continues. */
  cast?(source: Source, options: Options, point: string | null): Promise<Face[] | null>;
  /** A source by its id: after a reload, or to reopen a job. */
  find?(id: string): Promise<Source>;
  /** The seconds of a frame number or a timecode, by the source's own frames, whose rate may vary. */
  seconds?(source: Source, time: string): Promise<number>;
  /** Scene cuts with `start` < time <= `end`. The front end asks for a few seconds at a time. */
  cuts?(source: Source, start: number, end: number): Promise<number[]>;
  /** Renders about five seconds from `at`, at most to the end of the trimmed range, until `signal` aborts. */
  preview?(
    source: Source,
    at: number,
    options: Options,
    onUpdate: (preview: MotionPreview) => void,
    signal: AbortSignal,
  ): Promise<void>;
  /** Fills in `job.flicker`. */
  measure?(job: Job, onProgress: (progress: Progress) => void): Promise<void>;
  /** The URL of an archive of results. Without it, they are downloaded one by one. */
  archiveUrl?(jobs: Job[]): string;
  /** The equivalent command line, and the text of the file shots.toml if it reads one. */
  command?(source: Source, options: Options): Promise<{ command: string; shots?: string | null }>;
  /** A picture of a built-in sky. */
  skyUrl?(name: string): string;
  /** Loads the user's own style from a file with one of these suffixes. */
  styleFiles?: { suffixes: string[]; load(file: File): Promise<Style> };
  /** A `selection` is a value of `object`, whose action doesn't matter. */
  objects?: {
    /** Gets ready for selections in a frame. It throws if something has to be installed first. */
    prepare(source: Source, at: number): Promise<void>;
    /** The matte of a selection in its own frame, as the image's alpha. The caller owns the image. */
    matte(source: Source, selection: string): Promise<ImageBitmap>;
    /** Follows a selection through a range, outwards from its frame. It returns false if that was stopped. */
    follow(
      source: Source,
      selection: string,
      trim: Trim,
      signal: AbortSignal,
      onUpdate: (followed: Followed) => void,
    ): Promise<boolean>;
  };
  presets?: {
    list(): Promise<Preset[]>;
    save(name: string, source: Source, at: number, options: Options): Promise<void>;
    remove(preset: Preset): Promise<void>;
    /** Undoes the last `remove`. */
    restore(preset: Preset): Promise<void>;
  };
  keyframes?: {
    /** The frame to paint over, as a download; with `options`, it is stylized. */
    frameUrl(source: Source, at: number, options?: Options): string;
    imageUrl(id: string): string;
    /** Prompts for an image editor, by name. Those for frames include "example", which takes the design from a second image. */
    prompts(of: "sheets" | "frames"): Promise<Record<string, string>>;
    /** Puts the key poses on sheets. */
    sheets(
      source: Source,
      trim: Trim,
      count: number | undefined,
      signal: AbortSignal,
      onProgress: (progress: Progress) => void,
    ): Promise<Sheets>;
    /** Splits sheets into panels and finds each image's frame, unless it is `ID@SECONDS`. `saved` times bind single images, and `likely` ones are preferred. */
    locate(
      source: Source,
      trim: Trim,
      images: string[],
      times: { saved?: number[]; likely?: number[] },
      signal: AbortSignal,
      onProgress: (progress: Progress) => void,
    ): Promise<Painting[]>;
    /** Propagates `options.painted` through the trimmed range. Previews work once `keyframes` is reported. */
    propagate(
      source: Source,
      at: number,
      options: Options,
      signal: AbortSignal,
      onUpdate: (update: Progress & { done: boolean; notes: string[]; keyframes?: Keyframes }) => void,
    ): Promise<void>;
  };
}
