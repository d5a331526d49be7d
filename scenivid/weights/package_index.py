"""Downloads a wheel from where pip would, without needing pip: portable builds and uv environments lack it.

https://pip.pypa.io/en/stable/topics/configuration/ defines the files and their precedence.
"""

from __future__ import annotations

import configparser
import html
import os
import re
import ssl
import sys
import urllib.request
from collections.abc import Callable, Mapping
from http.client import HTTPException
from pathlib import Path
from urllib.error import HTTPError
from urllib.parse import unquote, urljoin, urlsplit

from scenivid.weights.connection import Urlopen, failure_reason
from scenivid.weights.download import retrieve, start_probe

_PYPI = "https://pypi.org/simple/"
_VARIABLES = {"UV_INDEX_URL": "index-url", "UV_DEFAULT_INDEX": "index-url"} | {
    f"PIP_{key.upper().replace('-', '_')}": key
    for key in ("index-url", "extra-index-url", "no-index", "find-links", "proxy", "cert")
}
"""The option that each environment variable sets; later ones take precedence."""
_MAX_PAGE_BYTES = 1 << 24
"""Limit on the size of a project's index page; that of a large project is about a megabyte."""


def download_wheel(
    filename: str, sha256: str, folder: Path, about: str, announce: Callable[[], None]
) -> Path:
    """Find a wheel in the configured locations (PEP 503), and download it into `folder` unless it is local.

    `about` names its contents in messages, and `announce` is called before a download begins.

    Raises:
        ConnectionError: no server has answered, and pip would take the same route.
        OSError: no location has it. The message gives the reasons, without passwords or query strings.
    """
    options = pip_options()
    locations = options.get("find-links", "").split()
    if options.get("no-index", "no").lower() in ("0", "n", "no", "f", "false", "off"):
        project = filename.partition("-")[0].replace("_", "-").lower()
        indexes = [options.get("index-url", _PYPI), *options.get("extra-index-url", "").split()]
        locations += [f"{index.rstrip('/')}/{project}/" for index in indexes]
    servers = {location: _open_server(location, options) for location in locations if _is_remote(location)}
    reasons = []
    for location in locations:
        address = urlsplit(location)
        if location not in servers:
            local = urllib.request.url2pathname(address.path) if address.scheme == "file" else location
            if (file := Path(local, filename).expanduser()).is_file():
                return file
            continue
        host = address.netloc.rpartition("@")[2]
        urlopen, is_reachable = servers[location]
        try:
            if not is_reachable(about):
                raise OSError("no connection")
            url = _find_link(address._replace(netloc=host).geturl(), filename, urlopen)
            announce()
            retrieve(url, folder / filename, sha256, urlopen=urlopen)
            return folder / filename
        except (OSError, ValueError, HTTPException) as error:
            if isinstance(error, HTTPError):
                error.close()  # it holds the connection
            reasons.append(f"{host}: {failure_reason(error)}")
    is_silent = servers and not any(is_reachable(about) for _, is_reachable in servers.values())
    failure = ConnectionError if is_silent and not _has_proxy_for_pip(options) else OSError
    raise failure("; ".join(dict.fromkeys(reasons)) or "it is in none of the folders that pip is limited to")


def pip_options() -> dict[str, str]:
    """The options of pip's configuration files and environment variables, by their long names."""
    parser = configparser.RawConfigParser()
    for path in _config_files():
        try:
            parser.read(path)
        except (configparser.Error, UnicodeError) as error:  # its text may quote a password
            raise OSError(f"pip's configuration {path} is invalid") from error
    sections = [parser[name] for name in ("global", "install", "download") if name in parser]
    options = {key.replace("_", "-"): value for part in sections for key, value in part.items() if value}
    for name, key in _VARIABLES.items():
        if value := os.environ.get(name):  # uv's index may have a name: NAME=URL
            options[key] = re.sub(r"^[\w.-]+=", "", value) if name == "UV_DEFAULT_INDEX" else value
    return options


def _config_files() -> list[str]:
    """The paths of pip's configuration files; later ones take precedence."""
    explicit = os.environ.get("PIP_CONFIG_FILE", "")
    if explicit == os.devnull:
        return []
    if sys.platform == "win32":
        name, system, user = "pip.ini", [r"%PROGRAMDATA%\pip"], [r"~\pip", r"%APPDATA%\pip"]
    else:
        shared = (os.environ.get("XDG_CONFIG_DIRS") or "/etc/xdg").split(":")
        name, system = "pip.conf", [*(f"{folder}/pip" for folder in shared), "/etc"]
        user = ["~/.pip", f"{os.environ.get('XDG_CONFIG_HOME') or '~/.config'}/pip"]
        if sys.platform == "darwin":
            system.append("/Library/Application Support/pip")
            user.append("~/Library/Application Support/pip")
    folders = [*system, *([] if Path(explicit).is_file() else user), sys.prefix]
    # Path.expanduser raises for a user without a home directory.
    files = [os.path.expanduser(os.path.expandvars(Path(folder, name))) for folder in folders]  # noqa: PTH111
    return [*files, explicit]


def _has_proxy_for_pip(options: Mapping[str, str]) -> bool:
    """Whether a proxy is set that only pip follows: urllib knows neither ALL_PROXY nor SOCKS."""
    proxies = urllib.request.getproxies() | {"pip": options.get("proxy", "")}
    return "all" in proxies or any(proxy.startswith("socks") for proxy in proxies.values())


def _is_remote(location: str) -> bool:
    return urlsplit(location).scheme in ("http", "https")


def _open_server(location: str, options: Mapping[str, str]) -> tuple[Urlopen, Callable[[str], bool]]:
    """What opens the URLs of a location, and the result of `start_probe`."""
    address, urlopen = urlsplit(location), _opener(location, options)
    return urlopen, start_probe(f"{address.scheme}://{address.netloc.rpartition('@')[2]}", urlopen)


def _opener(location: str, options: Mapping[str, str]) -> Urlopen:
    """Open URLs through pip's proxy and certificates. The password in `location` goes only to its host."""
    address, passwords = urlsplit(location), urllib.request.HTTPPasswordMgrWithPriorAuth()
    if address.username:
        root = f"{address.scheme}://{address.netloc.rpartition('@')[2]}/"
        passwords.add_password(None, root, unquote(address.username), unquote(address.password or ""), True)
    handlers: list[urllib.request.BaseHandler] = [urllib.request.HTTPBasicAuthHandler(passwords)]
    if proxy := options.get("proxy"):
        handlers.append(urllib.request.ProxyHandler({"http": proxy, "https": proxy}))
    if cert := options.get("cert"):
        context = ssl.create_default_context(cafile=Path(cert).expanduser())
        handlers.append(urllib.request.HTTPSHandler(context=context))
    return urllib.request.build_opener(*handlers).open


def _find_link(page_url: str, filename: str, urlopen: Urlopen) -> str:
    """The URL of a file that a page links to, with its query string, which may hold a signature."""
    with urlopen(page_url, timeout=30) as response:
        page, base = response.read(_MAX_PAGE_BYTES).decode(errors="replace"), response.url
    for _, link in re.findall(r"""href=(["'])(.*?)\1""", page):
        address = urlsplit(urljoin(base, html.unescape(link)))
        if address.scheme in ("http", "https") and unquote(address.path).endswith(f"/{filename}"):
            return address._replace(fragment="").geturl()
    raise ValueError("the file is not listed")
