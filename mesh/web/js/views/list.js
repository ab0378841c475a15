/** A long table with search, filters and sorting in the URL, and actions on the selected rows. */

import { h } from "../lib/dom.js";
import { count, number } from "../lib/format.js";
import { icon } from "../lib/icons.js";
import { place, setQuery } from "../lib/router.js";
import { empty, iconButton } from "../lib/widgets.js";
import { RowWindow } from "../lib/windowed.js";

/** @import { Child } from "../lib/dom.js" */

/**
 * @template T
 * @typedef {object} Column
 * @property {string} name Its name in the URL, and its CSS class.
 * @property {string} label
 * @property {(item: T) => Child} cell
 * @property {(item: T) => string | number} order
 * @property {boolean} [descending] Whether the largest values come first at the first click.
 */
/**
 * A choice between the values that the items have, such as their sites.
 * @template T
 * @typedef {{name: string, label: string, all: string, values: (item: T) => string[]}} Facet
 */
/**
 * @template T
 * @typedef {object} Layout
 * @property {string} noun
 * @property {(item: T) => string} id
 * @property {(item: T) => string} text What a search looks through.
 * @property {(item: T) => string} state
 * @property {[value: string, text: string][]} states
 * @property {Facet<T>[]} facets
 * @property {Column<T>[]} columns
 * @property {string} sort The default order: a column's name, after a minus sign if it is descending.
 * @property {((items: T[]) => Child) | false} actions False if the user may not do anything.
 */

const ROW_HEIGHT = 57;
const collator = new Intl.Collator(undefined, { numeric: true });

/** @template {{name: string}} T */
export class List {
  #layout;
  #window;
  /** @type {Set<string>} */
  #selected = new Set();
  /** The row that was last clicked, from which Shift extends the selection. */
  #anchor = "";
  /** @type {{items: T[], query: URLSearchParams} | undefined} */
  #source;
  /** @type {T[]} */
  #rows = [];
  /** @type {Map<string, number>} */
  #stateCounts = new Map();
  /** @type {string[][]} */
  #facetValues = [];

  /**
   * @param {Layout<T>} layout
   * @param {AbortSignal} signal
   */
  constructor(layout, signal) {
    this.#layout = layout;
    this.#window = new RowWindow(signal);
  }

  /** @param {T[]} items Rows are filtered and sorted again only if this is another array. */
  draw(items) {
    if (items !== this.#source?.items || place.query !== this.#source.query) this.#arrange(items);
    const { noun, id } = this.#layout;
    // Rows that a filter hides stay out of the actions.
    const selected = this.#selected.size > 0 ? this.#rows.filter((item) => this.#selected.has(id(item))) : [];
    const reset = h("a.button", { href: `#${place.path}` }, "Clear the filters");
    return [
      this.#drawFilters(),
      h(
        `section.card.list.${noun}s`,
        { key: "list" },
        this.#drawBar(selected),
        this.#rows.length > 0 ? this.#drawTable(selected.length) : empty(`No ${noun} matches.`, reset),
      ),
    ];
  }

  /** @param {T[]} items */
  #arrange(items) {
    const { text, state, facets } = this.#layout;
    const { query } = place;
    let found = items;
    for (const word of (query.get("q") ?? "").toLowerCase().split(/\s+/).filter(Boolean)) {
      found = found.filter((item) => text(item).toLowerCase().includes(word));
    }
    for (const { name, values } of facets) {
      const wanted = query.get(name);
      if (wanted) found = found.filter((item) => values(item).includes(wanted));
    }
    this.#facetValues = facets.map(({ name, values }) => {
      const all = new Set([query.get(name) ?? ""]);
      for (const item of items) for (const value of values(item)) all.add(value);
      return [...all].filter(Boolean).sort(collator.compare);
    });
    this.#stateCounts = new Map([["", found.length]]);
    for (const item of found) this.#stateCounts.set(state(item), (this.#stateCounts.get(state(item)) ?? 0) + 1);
    const wanted = query.get("state");
    const { column, sign } = this.#sorting();
    this.#rows = found
      .filter((item) => !wanted || state(item) === wanted)
      .sort((a, b) => sign * compare(column.order(a), column.order(b)));
    this.#source = { items, query };
  }

  #sorting() {
    const { columns } = this.#layout;
    const sort = place.query.get("sort") ?? this.#layout.sort;
    const column = columns.find(({ name }) => name === sort.replace(/^-/, "")) ?? columns[0];
    return { column, sign: sort.startsWith("-") ? -1 : 1 };
  }

  #drawFilters() {
    const { noun, states, facets } = this.#layout;
    const current = place.query.get("state") ?? "";
    /**
     * @param {string} name
     * @returns {import("../lib/dom.js").Attributes}
     */
    const bound = (name) => ({
      key: name,
      value: place.query.get(name) ?? "",
      oninput: (/** @type {{target: HTMLInputElement}} */ event) => setQuery({ [name]: event.target.value }),
    });
    const buttons = [["", "All"], ...states]
      .filter(([value]) => this.#stateCounts.has(value) || value === current)
      .map(([value, text]) =>
        h(
          "button",
          { key: value, "aria-pressed": value === current, onclick: () => setQuery({ state: value }) },
          `${text} `,
          h("span.muted", {}, number(this.#stateCounts.get(value) ?? 0)),
        ),
      );
    const selects = facets.map(({ name, label, all }, index) => {
      const options = this.#facetValues[index].map((value) => h("option", { key: value, value }, value));
      const select = h("select", { "aria-label": label, ...bound(name) }, h("option", { value: "" }, all), options);
      return (options.length > 1 || place.query.get(name)) && select;
    });
    const search = `Search ${noun}s`;
    return h(
      "div.row.filters",
      { key: "filters" },
      h("div.row.states", { role: "group", "aria-label": "State" }, buttons),
      selects,
      h("input", { type: "search", "aria-label": search, placeholder: search, ...bound("q") }),
    );
  }

  /** @param {T[]} selected */
  #drawBar(selected) {
    const { noun, actions } = this.#layout;
    const any = selected.length > 0;
    return h(
      "div.row.selection",
      { class: any && "active" },
      any && iconButton("close", "Clear the selection", { onclick: () => this.#selected.clear() }),
      h("span.grow", { role: "status" }, any ? `${number(selected.length)} selected` : count(this.#rows.length, noun)),
      actions && h("div.row", {}, any ? actions(selected) : h("span.muted", {}, `Select ${noun}s to act on them`)),
    );
  }

  /** @param {number} selected */
  #drawTable(selected) {
    const { noun, id, columns, actions } = this.#layout;
    const rows = this.#rows;
    const { first, end, above, below } = this.#window.visible(rows.length, ROW_HEIGHT);
    const all = {
      type: "checkbox",
      "aria-label": `Select all ${noun}s`,
      checked: selected === rows.length,
      indeterminate: selected > 0 && selected < rows.length,
      onclick: () => (this.#selected = new Set(selected < rows.length ? rows.map(id) : [])),
    };
    const headings = [
      actions && h("th.select", { scope: "col" }, h("label", {}, h("input", all))),
      columns.map((column) => this.#drawHeading(column)),
    ];
    /** @type {(key: string, height: number) => Child} */
    const gap = (key, height) => height > 0 && h("tr", { key, "aria-hidden": true, style: { height: `${height}px` } });
    return h(
      "table.table",
      { "aria-label": `${noun}s`, "aria-rowcount": rows.length + 1, style: { "--row-height": `${ROW_HEIGHT}px` } },
      h("thead", {}, h("tr", { "aria-rowindex": 1 }, headings)),
      h(
        "tbody",
        { drawn: this.#window.measure },
        gap("above", above),
        rows.slice(first, end).map((item, offset) => this.#drawRow(item, first + offset)),
        gap("below", below),
      ),
    );
  }

  /** @param {Column<T>} column */
  #drawHeading(column) {
    const { column: sorted, sign } = this.#sorting();
    const descending = column === sorted ? sign > 0 : column.descending;
    const onclick = () => setQuery({ sort: `${descending ? "-" : ""}${column.name}` });
    const direction = column === sorted ? (sign > 0 ? "ascending" : "descending") : undefined;
    return h(
      `th.${column.name}`,
      { scope: "col", "aria-sort": direction },
      h("button", { onclick }, column.label, direction && icon("next")),
    );
  }

  /**
   * @param {T} item
   * @param {number} index
   */
  #drawRow(item, index) {
    const { id, columns, actions } = this.#layout;
    const checked = this.#selected.has(id(item));
    /** @param {MouseEvent} event */
    const onclick = (event) => this.#select(index, event.shiftKey, !checked);
    const box = { type: "checkbox", "aria-label": `Select ${item.name}`, checked, onclick };
    return h(
      "tr",
      { key: id(item), "aria-rowindex": index + 2, class: checked && "selected" },
      actions && h("td.select", {}, h("label", {}, h("input", box))),
      columns.map((column) => h(`td.${column.name}`, {}, column.cell(item))),
    );
  }

  /**
   * @param {number} index
   * @param {boolean} extend
   * @param {boolean} selected
   */
  #select(index, extend, selected) {
    const ids = this.#rows.map(this.#layout.id);
    const other = extend && ids.includes(this.#anchor) ? ids.indexOf(this.#anchor) : index;
    for (const id of ids.slice(Math.min(index, other), Math.max(index, other) + 1)) {
      if (selected) this.#selected.add(id);
      else this.#selected.delete(id);
    }
    this.#anchor = ids[index];
  }
}

/**
 * @param {string | number} a
 * @param {string | number} b
 */
function compare(a, b) {
  return typeof a === "number" ? a - Number(b) : collator.compare(a, String(b));
}

/**
 * A cell of two lines, which are cut off if they are too long.
 * @param {Child} main
 * @param {Child} detail
 */
export function twoLines(main, detail) {
  const title = typeof detail === "string" && detail.length > 24 ? detail : undefined;
  return h("div.lines", {}, h("div.clip", {}, main), detail && h("div.clip.muted", { title }, detail));
}
