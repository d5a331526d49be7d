name: CI
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  # What everybody does first: the small install, and a clip through it.
  base:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, windows-latest, macos-latest]
        python: ["3.11", "3.12", "3.13", "3.14"]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: ${{ matrix.python }}
      - run: python -m pip install .
      - run: scenivid doctor
      - run: scenivid weights fetch faces
      - run: scenivid stylize examples/clip.mp4 anime.mp4 --duration 0.2 --style anime
      - run: scenivid stylize examples/clip.mp4 out.mp4 --duration 1
      - run: scenivid stylize examples/clip.mp4 frames/ --duration 0.2 --style cel --resume
      - run: scenivid batch frames/ pictures/ --as pictures
      - run: scenivid compare examples/clip.mp4 out.mp4 beside.mp4

  docker:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - run: docker build -t scenivid .
      # Without a network: the face models are included.
      - run: >-
          docker run --rm --network none --user "$(id -u):$(id -g)" -v "$PWD:/work" scenivid
          stylize examples/clip.mp4 out.mp4 --duration 1 --style anime

  # Kernels check no array bounds, except here.
  bounds:
    runs-on: ubuntu-latest
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: "3.12"
      - run: make test TESTS="tests/imaging tests/stages"
        env:
          NUMBA_BOUNDSCHECK: "1"

  suite:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: "3.12"
      - run: bash .ci/run
        env:
          SCENIVID_TRY_VERSIONS: "1"
