// The console's language. Its texts are written in English, and looked up by that text.

import { SENTENCES } from "./zh-server.js";
import { TEXTS } from "./zh.js";

/** Longer sentences of the server stay as they are, which bounds the time to match them. */
const SENTENCE_MAX = 1000;

export const isChinese = (localStorage.getItem("language") ?? navigator.language).startsWith("zh");

/** The texts that were wanted in Chinese and have no translation. A test reads it. @type {Set<string>} */
export const untranslated = new Set();

/** @param {string} pattern @param {unknown[]} values for `{0}`, `{1}` and so on */
const filled = (pattern, values) => pattern.replace(/\{(\d)\}/g, (_, at) => String(values[Number(at)]));

/** One of the console's own texts. Users' text may only be among the values.
 * @param {string} text @param {unknown[]} values */
export function t(text, ...values) {
  const found = isChinese ? TEXTS.get(text) : text;
  if (found === undefined && /^[\x20-\x7e…]*[a-z]{2}[\x20-\x7e…]*$/i.test(text)) untranslated.add(text);
  return values.length ? filled(found ?? text, values) : (found ?? text);
}

/** In a pattern, `{}` is a name, which stays as it is, `{#}` a number, and `{+}` a phrase, which is translated too. */
const PATTERNS = (isChinese ? SENTENCES : []).map(([english, chinese]) => ({
  expression: new RegExp(`^${english.replace(/[.*?()[\]^$|]/g, "\\$&").replace(/\{\+?\}/g, "(.*?)").replaceAll("{#}", "([\\d.]+)")}$`, "s"),
  isPhrase: [...english.matchAll(/\{([+#]?)\}/g)].map(([, mark]) => mark === "+"),
  chinese,
}));

/** A sentence of the server. One without a pattern stays in English.
 * @param {string} text @returns {string} */
export function sentence(text) {
  for (const { expression, isPhrase, chinese } of text.length <= SENTENCE_MAX ? PATTERNS : []) {
    const values = expression.exec(text)?.slice(1);
    if (values) return filled(chinese, values.map((value, at) => (isPhrase[at] ? sentence(value) : value)));
  }
  const [first, ...rest] = isChinese && text.length <= SENTENCE_MAX ? text.split("; ") : [];
  return rest.length ? [first, ...rest].map(sentence).join("; ") : text;
}

export function switchLanguage() {
  localStorage.setItem("language", isChinese ? "en" : "zh");
  location.reload();
}
