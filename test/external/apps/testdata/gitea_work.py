"""A developer's work with git, with Gitea's client tea, and with the forms of Gitea's pages."""

import os
import random
import re
from pathlib import Path
from urllib.parse import quote

import requests
from work import EMAIL, PASSWORD, PLAY, TOKEN, URL, plant, run, step

REPO = f"{PLAY}/shop"
REMOTE = URL.replace("://", f"://{PLAY}:{quote(PASSWORD, safe='')}@") + f"/{REPO}.git"
FILES = {
    "README.md": "# Shop\n\n```sh\nmake && ./shop --port 8000\n```\n",
    ".gitignore": "*.pyc\n",
    "package.json": '{"name": "shop"}\n',
    "schema.sql": "CREATE TABLE orders (id integer PRIMARY KEY);\n",
    "index.html": '<html><script src="shop.js"></script></html>\n',
}
web = requests.Session()


def visit(path, **query):
    response = web.get(URL + path, params=query)
    response.raise_for_status()
    return response.text


def submit(path, **fields):
    """Opens a page, and submits its form."""
    csrf = re.search(r"csrfToken: '(.*?)'", visit(path))[1]
    response = web.post(URL + path, data={"_csrf": csrf, **fields}, headers={"Origin": URL, "Referer": URL + path})
    response.raise_for_status()
    return response.text


def tea(noun, verb, *args):
    return run("tea", noun, verb, "--login", PLAY, "--repo", REPO, *args)


def push(message):
    run("git", "add", ".")
    run("git", "-c", "user.name=Annika", "-c", f"user.email={EMAIL}", "commit", "-m", message)
    run("git", "push", "-u", "origin", "HEAD")


with step("load the home page with its assets"):
    assets = set(re.findall(r'(?:src|href)="(/assets/[^"]+)"', visit("/")))
    assert assets
    for asset in assets:
        web.get(URL + asset).raise_for_status()

with step("sign up, mistype the password once, and sign in"):
    submit("/user/sign_up", user_name=PLAY, email=f"{PLAY}.{EMAIL}", password=PASSWORD, retype=PASSWORD)
    web.cookies.clear()
    assert "incorrect" in submit("/user/login", user_name=f"{PLAY}.{EMAIL}", password=PASSWORD + "x")
    assert "Sign Out" in submit("/user/login", user_name=f"{PLAY}.{EMAIL}", password=PASSWORD)
    plant(web.cookies["i_like_gitea"])

with step("log in with tea, and create a private repository"):
    run("tea", "login", "add", "--name", PLAY, "--url", URL, "--user", PLAY, "--password", PASSWORD)
    token = re.search(r"token: (\w+)", Path("tea/config.yml").read_text())[1]
    plant(token)
    run("tea", "repos", "create", "--login", PLAY, "--name", "shop", "--private")

run("git", "init", "-b", "main", "shop")
os.chdir("shop")
run("git", "remote", "add", "origin", REMOTE)

with step("push source code"):
    for name, text in FILES.items():
        Path(name).write_text(text)
    push("Open the shop")

with step("push 3 MiB, and clone them"):
    picture = random.Random(1).randbytes(3 << 20)
    Path("picture.bin").write_bytes(picture)
    push("Add a picture")
    run("git", "clone", REMOTE, "../copy")
    assert Path("../copy/picture.bin").read_bytes() == picture

with step("fetch 30 times, as a build server does"):  # git sends its password only after a 401
    for _ in range(30):
        run("git", "fetch")

with step("open, discuss and close an issue"):
    text = f"{EMAIL} can't order. It's this query:\n\n```sql\nSELECT * FROM orders WHERE id = 7;\n```\n"
    tea("issues", "create", "--title", "Orders aren't saved", "--description", text)
    run("tea", "comment", "--login", PLAY, "--repo", REPO, "1", f"Try `curl -H 'Authorization: Bearer {TOKEN}' $SHOP`.")
    tea("issues", "close", "1")
    assert "saved" in tea("issues", "list", "--state", "closed")

with step("open a pull request, and read its changes"):
    run("git", "switch", "-c", "fix/orders")
    Path("orders.py").write_text("print('saved')\n")
    push("Save orders")
    tea("pulls", "create", "--head", "fix/orders", "--base", "main", "--title", "Save orders")
    assert "orders.py" in visit(f"/{REPO}/compare/main...fix/orders")

with step("publish a release, and download its file"):
    tea("releases", "create", "--tag", "v1.0.0", "--target", "main", "--title", "First", "--asset", "picture.bin")
    assert web.get(f"{URL}/{REPO}/releases/download/v1.0.0/picture.bin").content == picture

for name, text in FILES.items():
    with step(f"read {name}"):
        assert name in visit(f"/{REPO}/src/branch/main/{name}")
        assert visit(f"/{REPO}/raw/branch/main/{name}") == text

with step("edit a file on its page"):
    text = FILES["index.html"].replace("shop.js", f"shop.js?token={TOKEN}")
    last = run("git", "rev-parse", "main").strip()
    page = f"/{REPO}/_edit/main/index.html"
    submit(page, tree_path="index.html", content=text, commit_choice="direct", last_commit=last)
    assert visit(f"/{REPO}/raw/branch/main/index.html") == text

with step("write a page of the wiki"):
    assert "--port" in submit(f"/{REPO}/wiki?action=_new", title="Home", content=FILES["README.md"])

with step("search commits by their author"):
    assert "Open the shop" in visit(f"/{REPO}/commits/branch/main/search", q=f"author:{EMAIL}")

with step("call the API with a token in the query"):
    assert requests.get(f"{URL}/api/v1/user", params={"token": token}).json()["login"] == PLAY
