/** The browser app's own texts, and its errors in the user's language. */
import type { Failure } from "../ui/backend.ts";
import { localError, translator } from "../ui/i18n.ts";
import de from "./locales/de.json";
import en from "./locales/en.json";
import es from "./locales/es.json";
import ja from "./locales/ja.json";
import zh from "./locales/zh.json";
import type { Key, Trouble } from "./trouble.ts";

export const t = translator({ en, de, es, ja, zh });

/** Errors that it doesn't know are returned as they are. */
export function explained(error: unknown): Failure {
  const { name, message, values } = error as Trouble;
  if (name === "Trouble") return localError(t(message as Key, values));
  if (name === "QuotaExceededError") return localError(t("noSpace"));
  if (/^decod(er|ing) (error|failure)/i.test(message)) return localError(t("damaged"));
  if (/memory|allocation/i.test(message)) return localError(t("noMemory"));
  if (/fetch|load/i.test(message)) return localError(t("noDownload"));
  return error as Failure;
}
