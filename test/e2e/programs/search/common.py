"""What the programs that use search have in common. The test gives each the address of a node, and closes its input to end it."""

import itertools
import math
import random
import select
import sys

URL = f"redis://{sys.argv[1]}"
DIMENSIONS = 96


def rounds():
    """Yields 0, 1, 2 and so on until the input ends. It prints a line after each round, so that the test can kill a node meanwhile."""
    for n in itertools.count():
        yield n
        print("round", flush=True)
        if select.select([sys.stdin], [], [], 0)[0]:
            return


def embed(text, **_):
    """Returns the sum of a vector for each word, which the word seeds. So texts with common words are near each other."""
    words = [random.Random(word) for word in text.split()]
    return [sum(word.random() - 0.5 for word in words) for _ in range(DIMENSIONS)]


def distance(x, y):
    """Returns the cosine distance of two vectors."""
    return 1 - sum(a * b for a, b in zip(x, y)) / math.hypot(*x) / math.hypot(*y)


def sentence(n):
    """Returns a text that differs for each n."""
    return f"{['red', 'green', 'blue'][n % 3]} {['foxes', 'whales', 'owls', 'bees', 'cats'][n % 5]} {['running', 'singing'][n % 2]} no{n}"


def want(got, wanted, what=""):
    assert got == wanted, f"{what}: {got!r}, want {wanted!r}"


def want_near(got, wanted, what=""):
    """Compares two lists of numbers, to the precision of vectors."""
    got = [float(x) for x in got]
    assert len(got) == len(wanted) and all(abs(a - b) < 1e-4 for a, b in zip(got, wanted)), f"{what}: {got!r}, want {wanted!r}"
