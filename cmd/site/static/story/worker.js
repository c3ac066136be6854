// Downloads the nodes and records the story, outside the thread of the page.
import '../wasm_exec.js';
import { describeFailure, download } from '../download.js';
import { record } from './recorder.js';

onmessage = async ({ data: { seed } }) => {
  try {
    const program = await download(share => postMessage({ share }));
    await record(program, seed, step => postMessage({ step }));
  } catch (error) {
    postMessage({ error: describeFailure(error) });
  }
};
