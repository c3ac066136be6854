// Recognises a slide's step when a viewer types it instead of pressing Next.

/** @type {(line: string) => string} Returns a form in which spacing, quotes and the spelling of the command's name don't matter. */
function normalise(line) {
  const [name = '', ...rest] = line.replace(/[“”]/g, '"').match(/"[^"]*"|\S+/g) ?? [];
  return JSON.stringify([name.replaceAll('-', '_'), ...rest.map(word => word.replaceAll('"', ''))]);
}

/**
 * Reports whether a line is the same command as a step, at the same node.
 * @param {{node?: string, command?: string}} step without a node, such as "kill larry", it matches at any prompt
 * @param {string} prompt the node at whose prompt the line was typed
 * @param {string} line may choose another node with a prefix such as "gary>"
 */
export function isSameStep({ node, command }, prompt, line) {
  const [, prefix = prompt, typed = line] = /^([\w-]+)>(.*)/.exec(line) ?? [];
  return !!command && (!node || node === prefix) && normalise(typed) === normalise(command);
}
