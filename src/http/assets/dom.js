// Elements. Strings only ever become text nodes, so no value from a broker is parsed as markup.
// All text enters a page through `h` and `fill`, which escape its control and bidirectional characters.
// The titles, labels and help texts that these functions take are translated; their children are not.

import { ApiError, session } from "./api.js";
import { escaped } from "./format.js";
import { sentence, t } from "./language.js";
import { termFor } from "./terms.js";

/** @typedef {Node | string | null | undefined | false} Child */

/** @param {Child[]} children */
const present = (children) =>
  children.flatMap((child) => child || []).map((child) => (typeof child === "string" ? escaped(child) : child));

/**
 * @template {keyof HTMLElementTagNameMap} K
 * @param {K} tag @param {string | Partial<HTMLElementTagNameMap[K]>} props a class name, or properties
 * @param {Child[]} children
 */
export function h(tag, props = "", ...children) {
  const element = document.createElement(tag);
  if (props) Object.assign(element, typeof props === "string" ? { className: props } : props);
  element.append(...present(children));
  return element;
}

/** Replaces an element's children. If the focus was inside, it goes to the control at the same position.
 * @param {Element} parent @param {Child[]} children */
export function fill(parent, ...children) {
  const controls = () => /** @type {HTMLElement[]} */ ([...parent.querySelectorAll("a, button")]);
  const focused = controls().findIndex((control) => control === document.activeElement);
  parent.replaceChildren(...present(children));
  controls()[focused]?.focus({ preventScroll: true });
}

/** @param {string} id */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** @param {string} route @param {Child} text */
export const link = (route, text) => h("a", { href: `#${route}` }, text);

/** @param {string} text @param {() => unknown} onclick */
export const button = (text, onclick, className = "") => h("button", { type: "button", className, onclick }, t(text));

/** A user's text that opens something.
 * @param {string} text @param {() => unknown} onclick */
export const opener = (text, onclick) => h("button", { type: "button", className: "open", onclick }, text);

/** A button that changes the cluster; it is disabled in a read-only session.
 * @param {string} text @param {() => unknown} onclick */
export function action(text, onclick, className = "") {
  const title = session.mayChange ? "" : t("The console is read-only from this host");
  return Object.assign(button(text, onclick, className), { disabled: !session.mayChange, title });
}

/** @param {string} text @param {"" | "good" | "warn" | "bad"} tone */
export const badge = (text, tone = "") => h("span", `badge ${tone}`, t(text));

/** @param {string | null} text */
export const mono = (text) => text && h("code", "", text);

/** A name that no line break divides, unless it is very long.
 * @param {Child} name */
export const whole = (name) => name && h("span", "whole", name);

/** Names with commas between them. A line breaks only there.
 * @param {string[]} all */
export const names = (all) =>
  all.length > 0 && h("span", "", ...all.flatMap((name, at) => (at < all.length - 1 ? [whole(`${name},`), " "] : [whole(name)])));

/** @param {string} title @param {Child[]} children */
export const card = (title, ...children) => h("section", "card", title && h("h2", "", t(title)), ...children);

/** @param {string} title @param {Child} value @param {Child} [detail] */
export const tile = (title, value, detail) =>
  h("div", "tile", h("span", "", t(title)), h("strong", "", value), h("small", "", detail));

/** @param {[string, Child][]} pairs */
export const facts = (pairs, label = t) =>
  h("dl", "", ...pairs.flatMap(([name, value]) => [h("dt", "", label(name)), h("dd", "", value || "–")]));

/** What a server quotes. A command or a flag is shown as its page, button or field, and anything else as code.
 * @param {string} text */
export function quotation(text) {
  const term = termFor(text);
  if (term) return term.route ? link(term.route, term.text) : h("bdi", "", term.text);
  return /^--[a-z]/.test(text) ? h("span", "", mono(text), t(" (command line only)")) : mono(text);
}

/** A text with quotations in backticks.
 * @param {string} text @param {(quoted: string) => HTMLElement | "" | null} show */
export const withQuotations = (text, show = quotation) => text.split(/`([^`]+)`/).map((part, at) => (at % 2 ? show(part) : part));

/** A server's sentences, one a line.
 * @param {string} text */
export const prose = (text) => withQuotations(text.split("\n").map(sentence).join("\n"));

/** @param {string} text */
export const warning = (text) => h("div", "notice warn", h("p", "", ...prose(text)));

/** With `retry` it is a page's read that has failed, which for a lack of rights is no alert.
 * @param {unknown} error @param {() => unknown} [retry] */
export function failure(error, retry) {
  const hints = error instanceof ApiError ? error.hints : [];
  if (error instanceof ApiError && error.status === 403 && retry) {
    return h("div", "notice calm", h("div", "", h("strong", "", t("You have no right to see this")), h("p", "", ...prose(error.message))));
  }
  const said = error instanceof Error ? error.message : String(error);
  // A sentence that begins with a name, such as `broker-a`, gets no capital.
  const message = h("strong", /^\S*[-_\d]/.test(said) ? "verbatim" : "", ...prose(said));
  const text = h("div", "", message, ...hints.map((hint) => h("p", "", ...prose(hint))));
  return h("div", { className: "notice bad", role: "alert" }, text, retry && button("Retry", retry));
}

/** Why one part of a page has no value, in a few words.
 * @param {unknown} error */
export function reason(error) {
  if (!(error instanceof ApiError)) throw error;
  return error.status === 403 ? t("no access") : sentence(error.message);
}

/** @param {string} label @param {HTMLElement} control @param {string} [help] */
export function field(label, control, help) {
  control.ariaLabel = t(label);
  const isBox = control instanceof HTMLInputElement && control.type === "checkbox";
  return h("label", isBox ? "check" : "field", h("span", "", t(label)), control, help && h("small", "", t(help)));
}

/** @param {Partial<HTMLInputElement>} props */
export const input = (props = {}) => h("input", { autocomplete: "off", spellcheck: false, ...props });

/** @param {[value: string, text: string][]} options @param {string | null} [chosen] */
export const select = (options, chosen, label = t) =>
  h("select", "", ...options.map(([value, text]) => h("option", { value, selected: value === chosen }, label(text))));

/** Buttons of which one is pressed. Calls `choose` at once with the first choice.
 * @param {string[]} names @param {string} first @param {(name: string) => void} choose */
export function switcher(names, first, choose) {
  /** @param {string} name */
  const press = (name) => {
    buttons.forEach((each, at) => (each.ariaPressed = String(names[at] === name)));
    choose(name);
  };
  const buttons = names.map((name) => button(name, () => press(name)));
  press(first);
  return h("div", { className: "switcher", role: "group" }, ...buttons);
}
