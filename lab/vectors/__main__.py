"""Writes vectors/DIALECT.json again, from the layouts in this directory and the fixture library."""

import argparse

from lab.vectors import document, recorded
from lab.vectors.parser import DIALECTS


def main() -> None:
    parser = argparse.ArgumentParser(prog="python3 -m lab.vectors", description=__doc__)
    parser.add_argument("--dialect", choices=DIALECTS, action="append", help="only this one; repeatable")
    document.DIRECTORY.mkdir(exist_ok=True)
    for dialect in parser.parse_args().dialect or DIALECTS:
        cases = [*document.constructed(dialect), *recorded.cases(dialect)]
        size = document.path_of(dialect).write_text(document.text_of(dialect, cases))
        print(f"{dialect}: {len(cases)} vectors, {size} bytes")


main()
