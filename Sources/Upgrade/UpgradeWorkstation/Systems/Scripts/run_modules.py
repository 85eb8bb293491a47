"""Runs a program of several modules without a file. Arguments: NAME SOURCE ... -- ARGUMENT ..."""

import sys
import types

words = sys.argv[1:]
while words[0] != "--":
    module = types.ModuleType(words[0])
    sys.modules[words[0]] = module
    eval(compile(words[1], words[0], "exec"), module.__dict__)
    del words[:2]
module.main(words[1:])
