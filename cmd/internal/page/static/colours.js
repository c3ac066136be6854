const COLOURS = 5; // if the nodes have more than 5 different lots at once, some share the last colour

/** Chooses a colour for each content of the lot. Nodes have the same colour only while they have the same content. */
export class Colours {
  constructor() {
    this.all = new Map(); // the colours, by content
  }

  /** Returns the colour of a node's new content. running are all running nodes, which the viewer compares. */
  pick(content, node, running) {
    const used = new Set(running.filter(n => n !== node && n.now.content !== content).map(n => n.now.colour));
    let colour = this.all.get(content);
    if (colour === undefined || used.has(colour)) {
      colour = 0;
      while (colour < COLOURS - 1 && (used.has(colour) || colour === node.now.colour)) colour++; // a change must become visible
      this.all.set(content, colour);
    }
    return colour;
  }

  /** Forgets all contents except the given ones. */
  keep(contents) {
    for (const id of this.all.keys()) if (!contents.has(id)) this.all.delete(id);
  }
}
