rules:
  # actionlint does not know the "$/" syntax yet. We use "./" only for workflows, where it also means the running commit.
  self-repository:
    ignore: [ci.yml, nightly.yml, release.yml]
