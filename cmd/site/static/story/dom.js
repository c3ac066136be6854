// Short ways to find and make elements.
export const $ = selector => document.querySelector(selector);

export function create(tag, properties, ...children) {
  const element = Object.assign(document.createElement(tag), properties);
  if (element.matches('code, kbd, pre, samp')) element.translate = false;
  element.append(...children);
  return element;
}

/** Leaves an unchanged text alone, so that it keeps a browser's translation and isn't announced again. */
export function setText(element, text) {
  if ((element.written ?? element.textContent) !== text) element.textContent = text;
  element.written = text;
}
