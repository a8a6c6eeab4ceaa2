"""Writes a Rust program that uses what a release adds to the public API.

Usage, in a checkout of the release:

    RUSTC_BOOTSTRAP=1 cargo rustdoc --lib -- -Z unstable-options --output-format json --document-hidden-items
    python3 tests/released/write_api.py target/doc/metaq.json tests/released/N

Writes N/api.rs. Together with those in the other folders, it imports every path, calls every function with its
signature, builds and matches every exhaustive type, implements every trait, and requires the standard traits that
each type has.
Written for version 57 of rustdoc's JSON format.
"""

import json
import re
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

Json = Any

HEADER = "// Written by tests/released/write_api.py. Do not edit: if this does not compile, a released program broke."

# Where rustdoc names a private module of another crate.
PUBLIC_MODULES = {
    "std::net": "SocketAddr IpAddr",
    "std::collections": "BTreeMap BTreeSet HashMap HashSet VecDeque",
    "std::iter": "Iterator IntoIterator DoubleEndedIterator ExactSizeIterator",
    "std::future": "Future",
    "std::task": "Context Poll Waker",
    "std::ops": "Range RangeInclusive Fn FnMut FnOnce AsyncFn AsyncFnMut AsyncFnOnce ControlFlow Deref",
    "std::sync": "Mutex MutexGuard RwLock OnceLock",
    "std::sync::atomic": "AtomicU64 AtomicUsize AtomicBool",
    "futures::future": "BoxFuture",
    "std::slice": "Iter",
    "std::str": "FromStr",
    "tokio::sync": "Notify",
    "serde": "Serialize Deserialize Deserializer",
    "serde::de": "DeserializeOwned",
    "bytes": "Bytes",
    "ractor": "ActorRef ActorCell RpcReplyPort",
}
PUBLIC_PATHS = {name: f"{module}::{name}" for module, names in PUBLIC_MODULES.items() for name in names.split()}
PRELUDE = "String Vec Option Box Send Sync Sized Clone Copy Default Eq PartialEq Ord PartialOrd Into AsRef From Unpin"
KEPT_TRAITS = "Send Sync Clone Copy Default Debug Display Error Eq PartialEq Ord Hash Serialize FromStr"


class UnnameableError(Exception):
    """A type without a public path."""


def kind_of(value: Json) -> tuple[str, Json]:
    return (value, None) if isinstance(value, str) else next(iter(value.items()))


def angled(parts: list[str]) -> str:
    return f"<{', '.join(parts)}>" if parts else ""


class Api:
    """The public items of a crate, and their types as source text."""

    def __init__(self, document: Json) -> None:
        self.index = {int(key): item for key, item in document["index"].items()}
        self.foreign = {int(key): item for key, item in document["paths"].items() if item["crate_id"] != 0}
        self.paths: dict[str, int] = {}
        self.walk(self.index[document["root"]], "metaq")
        self.best = {item: path for path, item in sorted(self.paths.items(), key=lambda pair: -len(pair[0]))}
        self.self_type = "Self"

    def walk(self, module: Json, prefix: str) -> None:
        for item in (self.index[number] for number in module["inner"]["module"]["items"]):
            number, name = item["id"], item["name"]
            if use := item["inner"].get("use"):
                number, name = use["id"], use["name"]
                if use["is_glob"]:
                    self.walk(self.index[number], prefix)
                    continue
            self.paths[f"{prefix}::{name}"] = number
            if "module" in self.index.get(number, {}).get("inner", {}):
                self.walk(self.index[number], f"{prefix}::{name}")

    def name(self, number: int) -> str:
        if number in self.foreign:
            path = self.foreign[number]["path"]
            if path[-1] in PRELUDE.split():
                return str(path[-1])
            text = re.sub(r"^(core|alloc)::", "std::", "::".join(path))
            text = text.replace("io::error::", "io::").replace("serde_core::", "serde::")
            text = text.replace("prost::message::", "prost::")
            return PUBLIC_PATHS.get(path[-1], text)
        if number not in self.best:
            raise UnnameableError
        return self.best[number]

    def path(self, path: Json) -> str:
        if not path["args"]:
            return self.name(path["id"])
        kind, args = kind_of(path["args"])
        if kind == "parenthesized":
            return self.name(path["id"]) + self.signature(args["inputs"], args["output"])
        parts = [arg.get("lifetime") or self.type(arg.get("type")) for arg in args["args"]]
        parts += [f"{c['name']} = {self.type(c['binding']['equality']['type'])}" for c in args["constraints"]]
        return self.name(path["id"]) + angled(parts)

    def signature(self, inputs: list[Json], output: Json) -> str:
        return f"({', '.join(map(self.type, inputs))})" + (f" -> {self.type(output)}" if output else "")

    def bounds(self, bounds: list[Json]) -> str:
        def one(bound: Json) -> str:
            kind, value = kind_of(bound)
            if kind != "trait_bound":
                return str(value) if kind == "outlives" else ""
            each = angled([parameter["name"] for parameter in value["generic_params"]])
            return (each and f"for{each} ") + "?" * (value["modifier"] == "maybe") + self.path(value["trait"])

        return " + ".join(filter(None, map(one, bounds)))

    def type(self, of: Json) -> str:
        match kind_of(of):
            case "primitive", name:
                return "!" if name == "never" else str(name)
            case "generic", name:
                return self.self_type if name == "Self" else str(name)
            case "resolved_path", path:
                return self.path(path)
            case "tuple", parts:
                return "(" + ", ".join(map(self.type, parts)) + ("," if len(parts) == 1 else "") + ")"
            case "slice", part:
                return f"[{self.type(part)}]"
            case "array", array:
                return f"[{self.type(array['type'])}; {array['len']}]"
            case "borrowed_ref", to:
                text = self.type(to["type"])
                text = f"({text})" if re.match(r"(dyn|impl) .* \+ ", text) else text
                return "&" + (f"{to['lifetime']} " if to["lifetime"] else "") + "mut " * to["is_mutable"] + text
            case "dyn_trait", of:
                parts = [self.path(part["trait"]) for part in of["traits"]] + [of["lifetime"]]
                return "dyn " + " + ".join(filter(None, parts))
            case "impl_trait", bounds:
                return "impl " + self.bounds(bounds)
            case "function_pointer", to:
                return "fn" + self.signature([part for _, part in to["sig"]["inputs"]], to["sig"]["output"])
            case "qualified_path", path:
                owner = self.type(path["self_type"])
                owner = f"<Theirs as {self.name(path['trait']['id'])}>" if owner == "Theirs" else owner
                return f"{owner}::{path['name']}"
        raise UnnameableError

    def generics(self, *lists: Json) -> tuple[str, str]:
        """The parameters with their bounds, and the `where` clause."""
        lifetimes, types, clauses = [], [], []
        for generics in lists:
            for parameter in generics["params"]:
                kind, value = kind_of(parameter["kind"])
                if kind == "lifetime":
                    lifetimes.append(parameter["name"])
                elif kind == "const":
                    types.append(f"const {parameter['name']}: {self.type(value['type'])}")
                elif not value["is_synthetic"]:
                    types.append(f"{parameter['name']}: {self.bounds(value['bounds'])}".removesuffix(": "))
            for predicate in generics["where_predicates"]:
                if bound := predicate.get("bound_predicate"):
                    clauses.append(f"{self.type(bound['type'])}: {self.bounds(bound['bounds'])}")
                elif bound := predicate.get("lifetime_predicate"):
                    clauses.append(f"{bound['lifetime']}: {' + '.join(bound['outlives'])}")
        return angled(lifetimes + types), " where " + ", ".join(clauses) if clauses else ""

    def call(self, callee: str, function: Json, *outer: Json) -> str:
        parameters, clause = self.generics(*outer, function["generics"])
        inputs = [self.type(part) for _, part in function["sig"]["inputs"]]
        declared = ", ".join(f"a{at}: {text}" for at, text in enumerate(inputs))
        named = [
            p["name"] for p in function["generics"]["params"] if p["kind"].get("type", {}).get("is_synthetic") is False
        ]
        call = f"{callee}{'::' * bool(named)}{angled(named)}({', '.join(f'a{at}' for at in range(len(inputs)))})"
        call += ".await" * function["header"]["is_async"]
        call = f"unsafe {{ {call} }}" if function["header"]["is_unsafe"] else call
        output = self.type(function["sig"]["output"]) if function["sig"]["output"] else "()"
        output = "_" if "impl " in output or output == "!" else output
        prefix = "async " * function["header"]["is_async"]
        return f"{prefix}fn @{parameters}({declared}){clause} {{ let _: {output} = {call}; }}"

    def fields(self, shape: Json) -> tuple[list[tuple[str, str]], bool]:
        """The public fields of a struct or variant, and whether they are all."""
        kind, value = kind_of(shape)
        numbers = [] if value is None else value if kind == "tuple" else value["fields"]
        whole = None not in numbers and not (isinstance(value, dict) and value["has_stripped_fields"])
        items = [self.index[number] for number in numbers if number is not None]
        fields = []
        for item in items:
            try:
                fields.append((item["name"], self.type(item["inner"]["struct_field"])))
            except UnnameableError:
                fields.append((item["name"], "_"))
                whole = False
        return fields, whole

    def shape(self, path: str, item: Json, shape: Json, generics: Json) -> str:
        """Builds a struct or variant if users can, else reads its fields."""
        parameters, clause = self.generics(generics)
        fields, whole = self.fields(shape)
        pattern = ", ".join(f"{name}: a{at}" for at, (name, _) in enumerate(fields))
        if whole and "non_exhaustive" not in item["attrs"]:
            declared = ", ".join(f"a{at}: {text}" for at, (_, text) in enumerate(fields))
            return f"fn @{parameters}({declared}){clause} {{ let _: {self.self_type} = {path} {{ {pattern} }}; }}"
        reads = " ".join(f"let _: &{text} = a{at};" for at, (_, text) in enumerate(fields))
        read = f"if let {path} {{ {pattern}, .. }} = v {{ {reads} }}"
        return f"fn @{parameters}(v: &{self.self_type}){clause} {{ {read} }}" if fields else ""

    def implementation(self, path: str, trait: Json) -> str:
        """Implements a trait with the members that it requires."""
        self.self_type = "Self"
        members = []
        for item in (self.index[number] for number in trait["items"]):
            kind, member = kind_of(item["inner"])
            if kind == "function" and not member["has_body"]:
                parameters, clause = self.generics(member["generics"])
                inputs = [(name if name == "self" else "_", self.type(of)) for name, of in member["sig"]["inputs"]]
                output = self.type(member["sig"]["output"]) if member["sig"]["output"] else "()"
                body = "async { loop {} }" if output.startswith("impl std::future") else "loop {}"
                declared = ", ".join(": ".join(pair) for pair in inputs)
                prefix = "async " * member["header"]["is_async"]
                members.append(f"{prefix}fn {item['name']}{parameters}({declared}) -> {output}{clause} {{ {body} }}")
            elif kind == "assoc_const" and member["value"] is None:
                members.append(f"const {item['name']}: {self.type(member['type'])} = loop {{}};")
            elif kind == "assoc_type":
                members.append(f"type {item['name']} = ();")
        parameters, _ = self.generics(trait["generics"])
        arguments = angled([parameter["name"] for parameter in trait["generics"]["params"]])
        return f"impl{parameters} {path}{arguments} for Theirs {{ {' '.join(members)} }}"

    def uses_of_type(self, path: str, item: Json) -> Iterator[Any]:
        kind, inner = kind_of(item["inner"])
        generics = inner["generics"]
        own_type = path + angled([parameter["name"] for parameter in generics["params"]])
        parameters, clause = self.generics(generics)
        self.self_type = own_type
        if kind == "struct":
            yield lambda: self.shape(path, item, inner["kind"], generics)
        else:
            variants = [self.index[number] for number in inner["variants"]]
            for v in variants:
                if v["inner"]["variant"]["kind"] != "plain":
                    yield lambda v=v: self.shape(f"{path}::{v['name']}", v, v["inner"]["variant"]["kind"], generics)
            arms = [f"E::{variant['name']} {{ .. }}" for variant in variants] + ["_"] * (
                "non_exhaustive" in item["attrs"]
            )
            body = f"use {path} as E; match v {{ {' | '.join(arms)}{' => ()' * bool(arms)} }}"
            yield lambda: f"fn @{parameters}(v: {own_type}){clause} {{ {body} }}"
        kept = set()
        for block in (self.index[number]["inner"]["impl"] for number in inner["impls"]):
            if block["trait"] and not block["is_negative"] and not block["blanket_impl"]:
                if block["trait"]["path"].split("::")[-1] in KEPT_TRAITS.split():
                    kept.add(self.name(block["trait"]["id"]))
            elif not block["trait"]:
                self.self_type = self.type(block["for"])
                for member in (self.index[number] for number in block["items"]):
                    callee = f"<{self.self_type}>::{member['name']}"
                    if function := member["inner"].get("function"):
                        yield lambda c=callee, f=function, b=block: self.call(c, f, b["generics"])
                    else:
                        yield lambda m=member: f"fn @() {{ let _ = {path}::{m['name']}; }}"
        if kept and all("lifetime" in parameter["kind"] for parameter in generics["params"]):
            yield lambda: f"fn @{parameters}() where {own_type}: {' + '.join(sorted(kept))} {{}}"

    def uses(self, path: str, item: Json) -> Iterator[Any]:
        """Functions that each write one line, or fail on a type that has no path."""
        kind, inner = kind_of(item["inner"])
        if kind == "function":
            yield lambda: self.call(path, inner)
        elif kind == "constant":
            yield lambda: f"fn @() {{ let _: {self.type(inner['type'])} = {path}; }}"
        elif kind in ("struct", "enum"):
            yield from self.uses_of_type(path, item)
        elif kind == "trait" and "prost::Message" in self.bounds(inner["bounds"]):
            # `Theirs` is no protobuf message, so the trait is only required.
            yield lambda: f"fn @<T: {path}>() {{}}"
        elif kind == "trait":
            yield lambda: self.implementation(path, inner)
            arguments = angled([parameter["name"] for parameter in inner["generics"]["params"]])
            for member in (self.index[number] for number in inner["items"]):
                if (function := member["inner"].get("function")) and function["has_body"]:
                    self.self_type = "Theirs"
                    callee = f"<Theirs as {path}{arguments}>::{member['name']}"
                    yield lambda c=callee, f=function: self.call(c, f, inner["generics"])


def all_lines(api: Api) -> Iterator[str]:
    """Every use but the imports. `@` stands for a function's name."""
    for number, path in sorted(api.best.items(), key=lambda pair: pair[1]):
        for use in api.uses(path, api.index[number]) if number in api.index else []:
            try:
                line = use()
            except UnnameableError:
                print(f"a use of {path} is left out: it has a type without a public path", file=sys.stderr)
                continue
            if line:
                yield line


class Earlier:
    """What the programs of the earlier releases have."""

    def __init__(self, files: Iterable[Path]) -> None:
        self.paths: set[str] = set()
        self.lines: set[str] = set()
        for line in (line for file in files for line in file.read_text().splitlines()):
            if imported := re.fullmatch(r"use (.+)::\{(.+)\};", line):
                self.paths |= {f"{imported[1]}::{name.removesuffix(' as _')}" for name in imported[2].split(", ")}
            elif enclosed := re.fullmatch(r"mod _\d+ \{ theirs!\(\); (.+) \}", line):
                self.lines.add(enclosed[1])
            else:
                self.lines.add(re.sub(r"fn _\d+", "fn @", line, count=1))


def imports(paths: Iterable[str]) -> Iterator[str]:
    modules: dict[str, list[str]] = {}
    for path in sorted(paths):
        module, name = path.rsplit("::", 1)
        modules.setdefault(module, []).append(f"{name} as _")
    for module, names in modules.items():
        yield f"use {module}::{{{', '.join(names)}}};"


def implemented_trait(line: str) -> str | None:
    found = re.match(r"impl.*? (metaq::[\w:]+)[^{]* for Theirs ", line)
    return found[1] if found else None


def new_lines(api: Api, earlier: Earlier) -> Iterator[str]:
    yield from imports(api.paths.keys() - earlier.paths)
    implemented = {trait for line in earlier.lines if (trait := implemented_trait(line))}
    for number, line in enumerate((line for line in all_lines(api) if line not in earlier.lines), start=1):
        if implemented_trait(line) in implemented:
            # The trait requires other members now, and a type can implement it only once.
            yield f"mod _{number} {{ theirs!(); {line} }}"
        else:
            yield line.replace("@", f"_{number}", 1)


def main(source: Path, folder: Path) -> None:
    api = Api(json.loads(source.read_text()))
    earlier = Earlier(file for file in folder.parent.glob("*/api.rs") if file.parent != folder)
    (folder / "api.rs").write_text("".join(f"{line}\n" for line in [HEADER, *new_lines(api, earlier)]))


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]).resolve())
