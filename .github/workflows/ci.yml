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
env:
  STRICT_SKIPS: "1"
  PYTEST_ADDOPTS: -W error -rfEs # as in .ci/run
  TORCH_INDEX: https://download.pytorch.org/whl/cpu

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
      - run: scenivid stylize examples/demo.mp4 anime/ --start 0.8 --duration 0.4 --style anime -v --log-file anime.log
      - run: 'grep "effects applied:.*faces.*sky" anime.log'
        shell: bash
      - run: scenivid stylize examples/clip.mp4 out.mp4 --duration 1
      - run: scenivid stylize examples/clip.mp4 frames/ --duration 0.2 --style cel --resume
      - run: scenivid batch frames/ pictures/ --as pictures
      - run: scenivid compare examples/clip.mp4 out.mp4 beside.mp4

  # What `make test-windows` runs under Wine.
  windows:
    runs-on: windows-latest
    timeout-minutes: 60
    steps:
      - run: git config --global core.autocrlf false # some tests compare files byte for byte
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: "3.12"
      - run: python -m pip install --constraint constraints.txt --editable ".[test]"
      - run: python -m pytest --tier end-to-end --tier quick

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
          cache: pip
          cache-dependency-path: |
            pyproject.toml
            constraints.txt
      - run: make test-all TESTS="tests/imaging tests/stages"
        env:
          NUMBA_BOUNDSCHECK: "1"

  # Lint, types and every tier of the tests in parallel, with the real clips.
  suite:
    strategy:
      fail-fast: false
      matrix:
        make:
          - lint type test
          - test-slow TESTS="tests/ui tests/web"
          - test-slow TESTS="tests/project tests/tools tests/training"
          - test-slow TESTS="$(ls -d tests/*/ tests/test_*.py | grep -vE '/(ui|web|project|tools|training)/' | xargs)"
    runs-on: ubuntu-latest
    timeout-minutes: 40
    env:
      SCENIVID_TRY_VERSIONS: "1"
      SCENIVID_TEST_DATA: ${{ github.workspace }}/build/data
      SCENIVID_NEVER_SKIP: needs (videos|clips|phone|flow|things)/|face models
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: "3.12"
          cache: pip
          cache-dependency-path: |
            pyproject.toml
            constraints.txt
      # An entry's name covers its code and the processor, so those of other commits do no harm.
      - uses: actions/cache@v4
        with:
          path: build/kernels
          key: kernels-${{ strategy.job-index }}-${{ github.sha }}
          restore-keys: kernels-${{ strategy.job-index }}-
      - run: .ci/fetch-clips build/data
      - run: make demo # which fetches the face models and compiles the kernels
        env:
          NUMBA_CACHE_DIR: build/kernels
      - run: make ${{ matrix.make }}

  extras:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: "3.12"
          cache: pip
          cache-dependency-path: |
            pyproject.toml
            constraints.txt
      - run: make test-all EXTRAS=train,dev,cluster,pairs TESTS="tests/cluster tests/training/pairs"
        env:
          SCENIVID_NEVER_SKIP: could not import
