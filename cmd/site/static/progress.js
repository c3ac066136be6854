// Updates the box that covers the page until the worker reports events.

export const LOADING = 'Loading the page';

/** @type {string | undefined} */
let announced; // the text in the box, which is a live region

/**
 * Shows what the worker is doing, or why it has failed.
 * @param {{ task?: string, share?: number, failure?: string, isDownloading?: boolean }} report
 */
export function showProgress({ task, share, failure, isDownloading }) {
  if (document.body.classList.contains('failed')) return;
  const box = /** @type {HTMLElement} */ (document.querySelector('#loading'));
  const [words] = box.getElementsByTagName('p'), [bar] = box.getElementsByTagName('progress');
  box.classList.toggle('fetching', task === LOADING || !!isDownloading);
  box.hidden = !task && !failure;
  bar.hidden = !!failure;
  if (box.hidden) return;
  const text = failure ?? task + '…';
  if (text !== announced) words.textContent = announced = text;
  if (share === undefined) bar.removeAttribute('value');
  else bar.value = share;
}
