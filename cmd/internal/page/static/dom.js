// Short ways to find, make and change elements of the page.
const QUOTED_COMMAND = /(“[a-z\d].*?”)/; // a quoted label begins with a capital
const RIGHT_TO_LEFT = /[\p{sc=Hebrew}\p{sc=Arabic}\p{sc=Syriac}\p{sc=Thaana}\p{sc=Nko}\p{sc=Adlam}]/u;
const PLATE_END = / {2,}|["',]* \d\w*[);”]*(?: +#|$)/g; // a gap between columns, or the gate or duration that ends a command

export const $ = selector => document.querySelector(selector);

export const make = (tag, className, parent) => {
  const element = document.createElement(tag);
  if (className) element.className = className;
  parent?.append(element);
  return element;
};

/** Like make, for text that a browser's translation must leave alone: commands, answers, plates and names. */
export const makeVerbatim = (tag, className, parent) => Object.assign(make(tag, className, parent), { translate: false });

/** Adds left-to-right marks to a command or an answer, so that a Hebrew or Arabic plate doesn't swap places with its gate. */
export const isolatePlates = text => text.replace(/.+/g, line => RIGHT_TO_LEFT.test(line) ? line.replace(PLATE_END, '\u200e$&') : line);

/** Sets a text if it differs from the last one set. The DOM can't tell, because a browser's translation changes it. */
export function setText(element, text) {
  const isSame = (element.written ?? element.textContent) === text;
  element.written = text;
  if (isSame) return;
  element.replaceChildren();
  String(text ?? '').split(QUOTED_COMMAND).forEach((part, i) => {
    if (i % 2) makeVerbatim('span', '', element).append(isolatePlates(part));
    else if (part) element.append(part);
  });
}

/** Calls handle with the button that submits a form. A frame without allow-forms gets the button's click, but no submit event. */
export function onSubmit(form, handle) {
  const submit = (event, button) => {
    event.preventDefault();
    handle(button);
  };
  form.onsubmit = event => submit(event, event.submitter);
  form.onclick = event => {
    const button = event.target.closest('button');
    if (button?.type === 'submit') submit(event, button);
  };
}
