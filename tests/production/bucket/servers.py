"""Real S3 servers, from conda-forge. Each runs on a host of its own."""

import json
import secrets
import subprocess
from pathlib import Path

from harness import toolchain
from harness.process import wait_until

from ..network import START_SECONDS, Host

PACKAGES = {"seaweedfs": "seaweedfs=4.18", "rclone": "rclone=1.73.3"}
PORT = 9000


def install(server: str) -> Path:
    """Returns the folder of its program."""
    return toolchain.conda(PACKAGES[server])


class Server:
    """SeaweedFS speaks plain HTTP. rclone speaks TLS, with a certificate that signs itself."""

    def __init__(self, name: str, host: Host) -> None:
        self.name = name
        self.host = host
        self.data = host.home / "objects"
        self._key, self._secret = secrets.token_hex(8).upper(), secrets.token_hex(16)
        self._certificate, key_file = host.home / "cert.pem", host.home / "s3.key"
        self.data.mkdir()
        key_file.write_text(f"{self._key}\n{self._secret}\n")
        self.url = f"{'https' if name == 'rclone' else 'http'}://{host.name}:{PORT}/bucket"
        self.settings = {"tieredStoreUrl": f"{self.url}/prefix", "tieredStoreCredentialsFile": str(key_file)}
        if name == "rclone":
            self.settings["tieredStoreTrustCertPath"] = str(self._certificate)

    def start(self) -> None:
        """Returns once the bucket exists. The host's name has to resolve."""
        argv = self._rclone() if self.name == "rclone" else self._seaweedfs()
        self.host.start(self.name, argv)
        create = ["curl", "--silent", "--noproxy", "*", "--request", "PUT", "--output", "/dev/null"]
        create += ["--aws-sigv4", "aws:amz:us-east-1:s3", "--user", f"{self._key}:{self._secret}"]
        create += ["--header", "x-amz-content-sha256: UNSIGNED-PAYLOAD", "--cacert", str(self._certificate), "--fail"]
        command = [*self.host.prefix, *create, self.url]
        wait_until(lambda: subprocess.run(command, check=False).returncode == 0, START_SECONDS, "the bucket")

    def secret_is_in(self, text: str) -> bool:
        return self._secret in text or self._key in text

    def _rclone(self) -> list[str]:
        key = str(self.host.home / "key.pem")
        request = f"req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN={self.host.name}"
        extensions = f"-addext subjectAltName=DNS:{self.host.name} -addext basicConstraints=CA:FALSE"
        self.host.run("openssl", *request.split(), *extensions.split(), "-keyout", key, "-out", str(self._certificate))
        argv = [str(install(self.name) / "rclone"), "serve", "s3", "--config", "/dev/null", "--addr", f":{PORT}"]
        argv += ["--auth-key", f"{self._key},{self._secret}", "--cert", str(self._certificate), "--key", key]
        return [*argv, str(self.data)]

    def _seaweedfs(self) -> list[str]:
        credentials = [{"accessKey": self._key, "secretKey": self._secret}]
        identity = {"name": "metaq", "credentials": credentials, "actions": ["Admin", "Read", "Write", "List"]}
        (self.host.home / "s3.json").write_text(json.dumps({"identities": [identity]}))
        argv = [str(install(self.name) / "weed"), "server", f"-dir={self.data}", f"-ip={self.host.address}"]
        argv += ["-master.telemetry=false", "-master.volumeSizeLimitMB=1024", "-volume.max=64"]
        return [*argv, "-s3", f"-s3.port={PORT}", "-s3.port.iceberg=0", "-s3.config=s3.json"]
