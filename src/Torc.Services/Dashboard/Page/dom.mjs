// Builds and updates DOM elements. No string is ever parsed as HTML, so stored data cannot inject markup.

const SVG = new Set(["svg", "path", "circle"]);

/**
 * h("p.note", {title: "…"}, "text", [more]): attributes and children that are null, undefined or false are left out.
 * A function, as in {onclick: save}, becomes a listener. Insert such elements with fill(), because render() reuses
 * existing elements along with their old listeners.
 */
export function h(selector, ...rest) {
  const [name, ...classes] = selector.split(".");
  const element = SVG.has(name) ? document.createElementNS("http://www.w3.org/2000/svg", name)
    : document.createElement(name);
  if (classes.length > 0)
    element.setAttribute("class", classes.join(" "));
  const attributes = rest[0]?.constructor === Object ? rest.shift() : {};
  for (const [attribute, value] of Object.entries(attributes).filter(([, value]) => isGiven(value))) {
    if (typeof value === "function")
      element.addEventListener(attribute.slice("on".length), value);
    else
      element.setAttribute(attribute, value === true ? "" : value);
  }
  element.append(...rest.flat(Infinity).filter(isGiven));
  return element;
}

function isGiven(value) {
  return value !== null && value !== undefined && value !== false;
}

/** Replaces the content of an element. */
export function fill(element, ...content) {
  element.replaceChildren(...content.flat(Infinity).filter(isGiven));
}

/** Updates an element's content in place, which preserves the focus, the selection and the scroll position. */
export function render(element, ...content) {
  patchChildren(element, h("div", content));
}

function patchChildren(old, fresh) {
  const children = [...fresh.childNodes];
  children.forEach((child, index) => {
    const existing = old.childNodes[index];
    if (!existing)
      old.append(child);
    else if (existing.nodeName !== child.nodeName || existing.dataset?.action !== child.dataset?.action)
      existing.replaceWith(child);
    else
      patch(existing, child);
  });
  while (old.childNodes.length > children.length)
    old.lastChild.remove();
}

function patch(old, fresh) {
  if (old.nodeType === Node.TEXT_NODE) {
    if (old.data !== fresh.data)
      old.data = fresh.data;
    return;
  }
  old.getAttributeNames().filter(name => !fresh.hasAttribute(name)).forEach(name => old.removeAttribute(name));
  for (const { name, value } of fresh.attributes) {
    if (old.getAttribute(name) !== value)
      old.setAttribute(name, value);
  }
  patchChildren(old, fresh);
}
