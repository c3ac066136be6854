// Saves what the page shows as a picture, and what has happened as a scripted session that parking demo plays.
import { $ } from './dom.js';
import { pictureOf } from './picture.js';

function download(text, type, name) {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob([text], { type }));
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 10_000); // the browser reads the address after this function has returned
}

async function saveSession(page) {
  const { ok, answer } = await page.stream.story();
  if (ok) download(answer, 'text/plain', 'session.park');
  else page.prompt.open({ title: 'The session cannot be saved', answer });
}

export function listenToSaving(page) {
  $('#savepicture').onclick = () => download(pictureOf(page), 'image/svg+xml', 'parking.svg');
  $('#savesession').onclick = () => saveSession(page);
}
