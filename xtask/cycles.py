#!/usr/bin/env python3
"""Fails if more than LIMIT source files of a crate depend on each other in a cycle.

Cargo keeps the crates acyclic, but no lint does so for modules. A file depends on the file that defines an item
which it names by a path, in a `use` declaration or in code (`child::ITEM`); re-exports are followed. Method calls,
glob imports and test code are not seen. `cargo xtask ci --only layers` runs this script in the workspace's root.
"""
import re
import sys
from pathlib import Path

LIMIT = 4
COMMENT_OR_LITERAL = re.compile(r'''//[^\n]*|r(#*)".*?"\1|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])\'''', re.S)
USE = re.compile(r"(pub(?:\([\w :]+\))? )?use ([\w:{},\s*]+);")


def leaves(tree):
    """Expands `a::{b, c::d}` to `a::b` and `a::c::d`."""
    while group := re.search(r"([\w:]*)\{([^{}]*)\}", tree):
        items = (group[1] + item.strip() for item in group[2].split(",") if item.strip())
        tree = tree[: group.start()] + ",".join(items) + tree[group.end() :]
    return [leaf.strip().removesuffix("::self") for leaf in tree.split(",")]


def cycles(sources):
    """Returns the sets of modules that form cycles. `sources` maps a module's path, a tuple, to its text."""
    imports, paths = {}, {}
    for module, text in sources.items():
        code = COMMENT_OR_LITERAL.sub("", text.split("#[cfg(test)]\nmod tests {")[0])
        imports[module], paths[module] = {}, re.findall(r"\w+(?:::\w+)+", USE.sub("", code))
        for visibility, tree in USE.findall(code):
            for leaf in leaves(tree):
                path, _, alias = leaf.partition(" as ")
                imports[module][alias or path.split("::")[-1]] = path.split("::")
                if not visibility:
                    paths[module].append(path)

    def definer(module, path, depth=0):
        for index, name in enumerate(path):
            is_last = index == len(path) - 1
            if name in ("crate", "super", "self"):
                module = {"crate": module[:1], "super": module[:-1], "self": module}[name]
            elif module + (name,) in sources and not (is_last and name in imports[module]):
                module += (name,)
            elif name in imports.get(module, ()) and depth < 8:
                return definer(module, imports[module][name] + path[index + 1 :], depth + 1)
            else:
                return module if index > 0 and module in sources else None
        return None

    edges = {module: {definer(module, path.split("::")) for path in paths[module]} - {None} for module in sources}

    def reachable(start):
        seen, todo = {start}, [start]
        while todo:
            new = edges[todo.pop()] - seen
            seen |= new
            todo += new
        return seen

    reach = {module: reachable(module) for module in sources}
    return {frozenset(other for other in reach[module] if module in reach[other]) for module in sources}


def module_of(file):
    parts = file.with_suffix("").parts[1:]
    crate = () if Path("src", parts[0], "Cargo.toml").exists() else ("winstorm",)
    return crate + (parts[:-1] if parts[-1] in ("mod", "lib") else parts)


# The check must see a cycle through a re-export and through a path in code.
EXAMPLE = {
    ("c",): "pub use a::A; static ALL: u8 = b::ITEM; const SHARED: u8 = 0;",
    ("c", "a"): "use super::{SHARED, other::{X, Y}};",
    ("c", "b"): "fn f() { crate::A::new() }",
}
assert cycles(EXAMPLE) == {frozenset(EXAMPLE)}

files = [file for file in Path("src").rglob("*.rs") if "tests" not in str(file)]
found = cycles({module_of(file): file.read_text(encoding="utf-8") for file in files})
print(f"{len(files)} files; the largest cycle has {max(map(len, found))}")
large = [", ".join(sorted(map("::".join, cycle))) for cycle in found if len(cycle) > LIMIT]
if large:
    sys.exit(f"cycles of more than {LIMIT} files; move what they share into a file of its own:\n" + "\n".join(large))
