"""Finds the files from which a Go package is built."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence
from hashlib import blake2b
from pathlib import Path
from typing import Any, Final

from ....usercode.digests import source_digest
from .build import read_go_variables, run_go
from .package import GoPackage

SOURCE_FIELDS: Final = ("GoFiles", "CgoFiles", "CFiles", "CXXFiles", "SFiles", "HFiles", "SysoFiles", "EmbedFiles")
FIELDS: Final = ("ImportPath", "Name", "Dir", "Standard", "DepOnly", "Module", *SOURCE_FIELDS)
MODULE_FILES: Final = ("go.mod", "go.sum", "vendor/modules.txt")


def list_packages(package: GoPackage, environment: Mapping[str, str], *flags: str) -> list[dict[str, Any]]:
    """Return the package after all that it imports, without the standard library. Missing modules are downloaded."""
    options = (*flags, "-deps", "-buildvcs=false", f"-json={','.join(FIELDS)}")
    output = run_go(package, "list", *options, *package.arguments, environment=environment)
    listed = json.loads("[" + output.replace("\n}\n{", "},{") + "]")  # it prints one object after another
    return [each for each in listed if not each.get("Standard")]


def find_sources(listed: Sequence[Mapping[str, Any]], settings: Mapping[str, str]) -> Iterator[tuple[str, Path]]:
    """Yield the files that the user can edit, each with a name that does not depend on its location."""
    roots = {"": Path(settings["GOMOD"]).parent}
    for each in listed:
        folder = Path(each["Dir"])
        if folder.is_relative_to(settings["GOMODCACHE"]):
            continue
        for field in SOURCE_FIELDS:
            for name in each.get(field, ()):
                yield f"{each['ImportPath']}/{name}", folder / name
        if root := each.get("Module", {}).get("Dir"):
            roots[each["Module"]["Path"]] = Path(root)
    for module, root in roots.items():
        yield from ((f"{module}/{name}", root / name) for name in MODULE_FILES if (root / name).is_file())
    if Path(settings["GOWORK"]).is_file():
        yield "go.work", Path(settings["GOWORK"])


def digest_sources(package: GoPackage) -> str:
    """Return a digest of the files that the user can edit. That of an executable also covers the runtime."""
    settings = read_go_variables(package, ("GOMOD", "GOWORK", "GOMODCACHE"))
    # With -e, a package that only upheld's build provides is listed without a folder, and is no error.
    listed = [each for each in list_packages(package, {}, "-e") if "Dir" in each]
    entries = sorted((name, source_digest(path.read_bytes())) for name, path in find_sources(listed, settings))
    return blake2b(repr(entries).encode(), digest_size=16).hexdigest()
