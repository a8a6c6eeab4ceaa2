"""Builds the drivers into a cache outside the source tree; a second run reuses all of it."""

import hashlib
import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent.parent
REPOSITORY = HERE.parent.parent
APACHE_VERSION = "5.3.3"
# Of the broker and the remoting client where lite topics are needed.
APACHE_LITE_VERSION = "5.5.1"
KAFKA_VERSION = "4.4.0"
NATS_MODULE = "github.com/nats-io/nats-server/v2@v2.15.4"
REDIS_PACKAGE = "redis-server=8.8.0"
MATPLOTLIB = "matplotlib==3.11.2"
PYTHON_CLIENT = "rocketmq==0.4.4"  # its wheel carries the C++ client as a shared library
JAVA_SDK_VERSION = "5.2.2"
SPRING_STARTER_VERSION = "2.3.6"
PYTHON_SDK = "rocketmq-python-client==5.1.2"
NODE_SDK = "rocketmq-client-nodejs@1.0.8"
# The folder `golang` of a checkout of apache/rocketmq-clients.
GO_CHECKOUT = os.environ.get("METAQ_GO_CHECKOUT", "")


def cache():
    chosen = os.environ.get("METAQ_INTEROP_CACHE")
    base = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache")
    return Path(chosen) if chosen else base / "metaq-interop"


def missing(*commands):
    """Which of these commands are not installed, as text, or None."""
    absent = [c for c in commands if not shutil.which(c)]
    return f"needs {' and '.join(absent)}" if absent else None


def java(source: Path, version: str, profile: str = "", product: str = "rocketmq") -> str:
    """Compiles one Maven project, or one profile of it, for one client version; returns its class path."""
    out = cache() / f"{profile or source.name}-{version}"

    def build():
        _run(
            ["mvn", "-q", "-B", "compile", "dependency:build-classpath"]
            + [f"-D{product}.version={version}", f"-Doutput.directory={out}"]
            + ([f"-P{profile}"] if profile else []),
            source,
        )

    _once(out, [HERE.parent / "pom.xml", source / "pom.xml", source / "src"], build)
    return f"{out / 'classes'}:{(out / 'classpath.txt').read_text().strip()}"


def apache():
    return java(HERE / "apache", APACHE_VERSION)


def kafka() -> str:
    return java(HERE / "peers/kafka", KAFKA_VERSION, product="kafka")


def redis() -> Path:
    return conda(REDIS_PACKAGE) / "redis-server"


def nats() -> Path:
    out = cache() / "nats"
    _once(out, [], lambda: _run(["env", f"GOBIN={out}", "go", "install", NATS_MODULE], out), salt=NATS_MODULE)
    return out / "nats-server"


def matplotlib() -> Path:
    """An interpreter that has it."""
    return python("matplotlib", MATPLOTLIB)


def conda(package: str) -> Path:
    """Installs NAME=VERSION from conda-forge; returns the folder of its programs."""
    prefix = cache() / package.replace("=", "-")
    if not (prefix / "conda-meta/history").is_file():
        create = ["micromamba", "create", "--yes", "--quiet", "--prefix", str(prefix)]
        _run([*create, "--override-channels", "--channel", "conda-forge", package], HERE)
    return prefix / "bin"


def java_sdk():
    return java(HERE / "sdk", JAVA_SDK_VERSION)


def java_remoting(version: str) -> str:
    return java(HERE / "sdk", version, f"remoting-{version[0]}")


def java_lite_remoting() -> str:
    return java(HERE / "sdk", APACHE_LITE_VERSION, "lite-remoting")


def java_spring() -> str:
    return java(HERE / "sdk", SPRING_STARTER_VERSION, "spring")


def rust():
    """Compiles the Rust driver; returns the binary.

    It links the library that `cargo test --workspace` has built. With another selection of packages, Cargo would compile the
    whole library once more.
    """
    build = ["cargo", "test", "--workspace", "--test", "interop", "--no-run", "--message-format=json-render-diagnostics"]
    built = (json.loads(line) for line in _run(build, REPOSITORY).splitlines())
    return Path(next(it["executable"] for it in built if it.get("executable") and it["target"]["name"] == "interop"))


def go(name="go", source=HERE / "go", package=".", flags=()):
    """Compiles one program of a Go module; returns the binary."""
    out = cache() / name
    binary = out / "driver"
    _once(out, [source], lambda: _run(["go", "build", *flags, "-o", str(binary), package], source))
    return binary


def go_sdk() -> Path:
    return go("go-sdk", HERE / "sdk/go")


def go_remoting_agent() -> Path:
    return go("go-remoting", package="./agent")


def go_release_agent() -> Path:
    """The agent of `go_remoting_agent`, built with the client's last release."""
    return go("go-release", package="./agent", flags=("-modfile=release.mod", "-tags=release"))


def go_sdk_checkout() -> Path:
    """The agent of `go_sdk`, built with the SDK in GO_CHECKOUT."""
    source, checkout = HERE / "sdk/go", Path(GO_CHECKOUT).resolve()
    out = cache() / "go-checkout"
    binary = out / "driver"

    def build() -> None:
        shutil.copytree(source, out, dirs_exist_ok=True)
        shutil.copy(checkout / "go.sum", out)
        _run(["go", "mod", "edit", f"-replace=github.com/apache/rocketmq-clients/golang/v5={checkout}"], out)
        _run(["go", "build", "-mod=mod", "-tags=checkout", "-o", str(binary), "."], out)

    _once(out, [source, checkout], build)
    return binary


def python(name="python", package=PYTHON_CLIENT):
    """Makes a virtual environment that has one client; returns its interpreter."""
    out = cache() / name

    def build():
        _run([sys.executable, "-m", "venv", str(out / "venv")], HERE)
        pip = [str(out / "venv/bin/python"), "-m", "pip", "install", "--quiet", "--disable-pip-version-check"]
        _run(pip + ["--no-compile", package], HERE)

    _once(out, [], build, salt=package + sys.version)
    return out / "venv/bin/python"


def python_sdk():
    return python("python-sdk", PYTHON_SDK)


def node_sdk():
    """Installs the SDK for Node; returns the folder for NODE_PATH."""
    out = cache() / "node-sdk"
    npm = ["npm", "install", "--prefix", str(out), "--ignore-scripts", "--no-audit", "--no-fund"]
    _once(out, [], lambda: _run(npm + [NODE_SDK], HERE), salt=NODE_SDK)
    return out / "node_modules"


def _once(out, sources, build, salt=""):
    """Builds unless the stamp in `out` says that these very sources were built there."""
    digest = hashlib.sha256(salt.encode())
    for file in sorted(f for s in sources for f in ([s] if s.is_file() else s.rglob("*"))):
        if file.is_file():
            digest.update(file.name.encode() + b"\0" + file.read_bytes())
    stamp = out / "built-from"
    if stamp.is_file() and stamp.read_text() == digest.hexdigest():
        return
    shutil.rmtree(out, ignore_errors=True)
    out.mkdir(parents=True)
    build()
    stamp.write_text(digest.hexdigest())


def _run(argv, cwd):
    done = subprocess.run(argv, cwd=cwd, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    if done.returncode != 0:
        output = (done.stdout + done.stderr).strip()
        raise RuntimeError(f"{argv[0]} failed in {Path(cwd).name}: {output[-1500:]}")
    return done.stdout
