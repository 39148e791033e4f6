# This workflow passes actionlint, but has not yet been run.
#
# In the repository's settings, the source of GitHub Pages must be "GitHub Actions", and the
# environment `github-pages` must allow the tags `v*`.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    # The Linux program needs at least the glibc of this image.
    container: rust:1.100-bookworm
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/debian
      - name: Install the cross-compilers and Wine
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends wine wine64 gcc-mingw-w64-x86-64-win32
          rustup target add x86_64-pc-windows-gnu wasm32-unknown-unknown
      - run: cargo xtask release
      - uses: actions/upload-artifact@v4
        with:
          name: release-files
          path: target/release-files
          if-no-files-found: error
      - run: cargo xtask ci --only book
      # The book links to scenarios and other files beside it, so the site includes the repository.
      - name: Assemble the site
        run: |
          git checkout-index --all --prefix=out/site/
          cp -r book target/release-files/playground.html out/site
          echo '<meta http-equiv="refresh" content="0; url=book/">' > out/site/index.html
      - uses: actions/upload-pages-artifact@v3
        with:
          path: out/site

  attach-files:
    needs: build
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: release-files
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes "See CHANGELOG.md." ./*
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}

  publish-book:
    needs: attach-files
    runs-on: ubuntu-latest
    permissions:
      id-token: write
      pages: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - id: deploy
        uses: actions/deploy-pages@v4
