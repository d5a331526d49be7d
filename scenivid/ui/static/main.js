// Puts life into the page.
import { watchAct } from "./act.js";
import { watchAdjust } from "./adjust.js";
import { watchDrop } from "./drop.js";
import { watchEffects } from "./effects.js";
import { watchEmpty } from "./empty.js";
import { watchFilms } from "./films.js";
import { watchLooks } from "./looks.js";
import { watchMarks } from "./marks.js";
import { watchMoving } from "./moving.js";
import { watchNotes } from "./notify.js";
import { watchOwn } from "./own.js";
import { watchPreview } from "./preview.js";
import { watchServer } from "./server.js";
import { watchStage } from "./stage.js";
import { watchTheme } from "./theme.js";
import { restoreTray } from "./tray.js";
import { fillWords } from "./words.js";

fillWords();
for (const watch of [watchTheme, watchStage, watchDrop, watchServer, watchPreview, watchMoving, watchAct, watchAdjust, watchNotes, watchLooks, watchEffects, watchOwn, watchMarks, watchEmpty, watchFilms]) watch();
restoreTray();
