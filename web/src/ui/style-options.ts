// Generated from scenivid/options.py by web/export_options.py. Don't edit it.

/** The options that make up a style. A file is given as the id of a source. */
export interface StyleOptions {
  strength: number;
  ink: number | null;
  guard: "off" | "on" | null;
  like: string | null;
  consistency: number;
  inference_size: number | "auto" | "full";
  twos: boolean | null;
  sky: string | null;
  glow: number | null;
  faces: "keep" | "anime" | null;
  face_strength: number | null;
  only: "all" | "people" | "subjects" | "background" | null;
  sky_seed: number | null;
  sky_drift: number | null;
  sky_detect: "careful" | "eager" | null;
  line_width: number | null;
  layers: "off" | "on" | null;
  exposure: number | null;
  saturation: number | null;
  auto_exposure: "on" | "off" | null;
  face_recognition: "on" | "off" | null;
  captions: "keep" | "stylize" | null;
}

/** Their initial values. Null leaves the value to the style. */
export const STYLE_OPTIONS = {
  strength: 1.0,
  ink: null,
  guard: null,
  like: null,
  consistency: 0.7,
  inference_size: "auto",
  twos: null,
  sky: null,
  glow: null,
  faces: null,
  face_strength: null,
  only: null,
  sky_seed: null,
  sky_drift: null,
  sky_detect: null,
  line_width: null,
  layers: null,
  exposure: null,
  saturation: null,
  auto_exposure: null,
  face_recognition: null,
  captions: null,
} satisfies StyleOptions;

/** The engine's defaults, which apply unless the style says otherwise. */
export const ENGINE_DEFAULTS = {
  strength: 1.0,
  ink: null,
  guard: "off",
  like: null,
  consistency: 0.7,
  inference_size: "auto",
  twos: false,
  sky: null,
  glow: null,
  faces: null,
  face_strength: 1.0,
  only: null,
  sky_seed: 0,
  sky_drift: 1.0,
  sky_detect: "careful",
  line_width: 1.0,
  layers: null,
  exposure: 0.0,
  saturation: 1.0,
  auto_exposure: "on",
  face_recognition: "on",
  captions: null,
} as const;

/** The options that a single shot can have. */
export const SHOT_OPTIONS = [
  "style",
  "strength",
  "ink",
  "guard",
  "like",
  "consistency",
  "inference_size",
  "twos",
  "sky",
  "glow",
  "faces",
  "face_strength",
  "only",
  "sky_seed",
  "sky_drift",
  "sky_detect",
  "line_width",
  "layers",
  "exposure",
  "saturation",
  "auto_exposure",
  "captions",
  "mask",
  "keep_face",
  "character",
  "object",
] as const;

/** The ends of the sliders. */
export const RANGES = {
  strength: [0, 1],
  ink: [0, 1],
  consistency: [0, 1],
  glow: [0, 1],
  face_strength: [0, 1],
  sky_drift: [0, 20],
  line_width: [0.25, 3],
  exposure: [-1.5, 1.5],
  saturation: [0, 2],
};

/** The keys that earlier releases stored, and today's. */
export const RENAMED_KEYS: Record<string, string> = {
  paint: "inference_size",
  key_frames: "interpolate",
  upright: "vertical",
};
