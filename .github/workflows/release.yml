name: Release
on:
  push:
    tags: ["v*"]
  workflow_dispatch:
permissions:
  contents: read

jobs:
  wheel:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
      - run: pipx run build --wheel --outdir out
      - uses: actions/upload-artifact@v7
        with: {name: release-wheel, path: out}

  # A folder to unzip and start, for computers without Python.
  folder:
    strategy:
      fail-fast: false
      matrix:
        include:
          - {os: windows-latest, name: windows}
          - {os: macos-15, name: macos}  # Apple silicon
          - {os: ubuntu-22.04, name: linux}  # programs built there run on newer systems too
    runs-on: ${{ matrix.os }}
    timeout-minutes: 40
    defaults:
      run: {shell: bash}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with: {python-version: "3.12"}
      - run: python -m pip install . pyinstaller
      - run: pyinstaller portable/scenivid.spec
      - run: dist/scenivid/scenivid stylize examples/clip.mp4 out.mp4 --duration 1
      - run: dist/scenivid/scenivid styles sheet examples/clip.mp4 sheet.jpg  # PyAV and Pillow's fonts together
      - run: dist/scenivid/scenivid stylize examples/clip.mp4 faces.mp4 --duration 1 --faces anime
        env: {HF_HUB_OFFLINE: "1", SCENIVID_HOME: empty}  # the face models are included
      - run: dist/scenivid/scenivid bench --quick
      - run: |
          mkdir out && cd dist
          zip -qry ../out/scenivid-${{ matrix.name }}.zip scenivid || 7z a ../out/scenivid-${{ matrix.name }}.zip scenivid
      - uses: actions/upload-artifact@v7
        with: {name: "release-${{ matrix.name }}", path: out}

  release:
    needs: [wheel, folder]
    if: github.ref_type == 'tag'
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with: {pattern: "release-*", path: out, merge-multiple: true}
      - run: gh release create "$GITHUB_REF_NAME" out/* --generate-notes --notes "$NOTES"
        env:
          NOTES: The portable build for macOS needs Apple silicon and macOS 15 or later.
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
