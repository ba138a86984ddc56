"""At format level 1, the text of a refusal is part of the state digest that members compare. A reworded refusal would therefore
make members diverge during an upgrade from the first release."""
import glob
import os
import re
import unittest

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))


def read(path: str) -> str:
    with open(path, encoding="utf-8") as f:
        return f.read()


class FirstLevelTexts(unittest.TestCase):
    def test_state_machine_still_contains_each_text_of_the_first_release(self) -> None:
        paths = [path for top in ("actors/state", "schemas") for end in ("[ch]pp", "inc")
                 for path in glob.glob(f"{ROOT}/{top}/**/*.{end}", recursive=True)]
        source = re.sub(r'"\s*\n\s*"', "", "".join(map(read, paths)))
        texts = read(f"{ROOT}/tests/unit/golden/first_level_texts.txt").splitlines()
        self.assertGreater(len(texts), 50)
        self.assertEqual([text for text in texts if f'"{text}"' not in source], [])


if __name__ == "__main__":
    unittest.main()
