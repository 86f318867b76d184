// What the programs that use search have in common. The test gives each the address of a node, and closes its input to end it.

export const url = `redis://${process.argv[2]}`;

// rounds yields 0, 1, 2 and so on until the input ends. It prints a line after each round, so that the test can kill a node meanwhile.
export async function* rounds() {
  let open = true;
  process.stdin.on("end", () => (open = false)).resume();
  for (let n = 0; open; n++) {
    yield n;
    console.log("round");
  }
}

export const dimensions = 96;

// embed returns the sum of a vector for each word, which the word seeds. So texts with common words are near each other.
export function embed(text) {
  const vector = new Array(dimensions).fill(0);
  for (const word of text.split(" ")) {
    let state = [...word].reduce((hash, c) => (hash * 131 + c.codePointAt(0)) % 2147483647, 7);
    for (let i = 0; i < dimensions; i++) {
      state = (state * 48271) % 2147483647;
      vector[i] += state / 2147483647 - 0.5;
    }
  }
  return vector;
}

export const embeddings = { embedQuery: async (text) => embed(text), embedDocuments: async (texts) => texts.map(embed) };

// distance returns the cosine distance of two texts.
export function distance(a, b) {
  const dot = (x, y) => x.reduce((sum, value, i) => sum + value * y[i], 0);
  const [x, y] = [embed(a), embed(b)];
  return 1 - dot(x, y) / Math.sqrt(dot(x, x) * dot(y, y));
}

// sentence returns a text that differs for each n.
export function sentence(n) {
  return `${["red", "green", "blue"][n % 3]} ${["foxes", "whales", "owls", "bees", "cats"][n % 5]} ${["running", "singing"][n % 2]} no${n}`;
}
