// Short ways to find, make and change elements of the page.
export const $ = selector => document.querySelector(selector);

export const make = (tag, className, parent) => {
  const element = document.createElement(tag);
  if (className) element.className = className;
  parent?.append(element);
  return element;
};

export const setText = (element, text) => { if (element.textContent !== text) element.textContent = text; };
