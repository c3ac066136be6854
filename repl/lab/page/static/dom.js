// Short ways to find, make and change elements of the page.
export const $ = selector => document.querySelector(selector);

export const make = (tag, className, parent) => {
  const element = document.createElement(tag);
  if (className) element.className = className;
  parent?.append(element);
  return element;
};

export const setText = (element, text) => { if (element.textContent !== text) element.textContent = text; };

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
