# Builds a program in each language of the CI image, without network access.
on: push
jobs:
  build:
    runs-on: ubuntu-latest
    steps:
      - name: C
        run: |
          echo 'int puts(const char *); int main() { puts("hello from C"); }' > hello.c
          make hello && ./hello
      - uses: dtolnay/rust-toolchain@stable
        with:
          components: clippy, rustfmt
        # A cached image or a mirror can be behind the current release.
        env:
          RUNNER_ALLOW_TOOL_SUBSTITUTION: "true"
      - name: Rust
        run: |
          cargo new --quiet greeter && cd greeter
          echo 'fn main() { println!("hello from Rust"); }' > src/main.rs
          cargo fmt && cargo clippy --offline && cargo run --offline
      - name: Go
        run: |
          echo 'package main; func main() { println("hello from Go") }' > hello.go
          go run hello.go
      - name: Java
        run: |
          echo 'class Hello { public static void main(String[] a) { System.out.println("hello from Java"); } }' > Hello.java
          java Hello.java && mvn --version
      - name: Python
        run: python -c 'print("hello from Python")' && pip --version && pipx --version && micromamba --version
      - name: Node.js
        run: node -p '"hello from Node.js"' && npm --version && yarn --version && corepack enable
      - name: User
        run: |
          echo "hello from $(whoami)"
          if sudo true; then exit 1; fi
