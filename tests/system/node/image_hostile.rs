//! `kubedrill image` with hostile archives, names and saved stores.

use std::fs;
use std::process::Command;

use crate::support::{Home, program, run};

/// `archive MANIFEST` packs the current directory in Docker's format; `good` loads a valid image.
const PRELUDE: &str = r#"
set -u; exec 2>&1; mkdir work; cd work
store=$KUBEDRILL_HOME/images
image() { "$KUBEDRILL" image "$@"; }
list() { local items; items=$(yes "$2" | head -n "$1" | paste -sd,); echo "[$items]"; }
architecture=$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')
echo '{"os":"linux","architecture":"'$architecture'","rootfs":{"diff_ids":["x"]}}' >config
echo layer >layer
named() { echo '{"Config":"config","Layers":["layer"],"RepoTags":["'"$1"'"]}'; }
archive() { echo "$1" >manifest.json; tar -cf ../a.tar "${@:2}" .; image load ../a.tar; }
good() { archive "[$(named web:1)]"; }
blob=$(printf '%064d' 7)
"#;

/// Each row runs in a new home, and must print the text, but no control character and no flood.
#[track_caller]
fn assert_outputs(rows: &[(&str, &str)]) {
    let mut failures = Vec::new();
    for (script, expected) in rows {
        let home = Home::new();
        let canary = home.path().join("mine/kubedrill-canary");
        fs::create_dir(home.path().join("mine")).expect("a directory");
        fs::write(&canary, "alive").expect("a file");
        let mut bash = Command::new("timeout");
        bash.args(["100", "bash", "-c", &[PRELUDE, script].concat()]);
        home.set_up(bash.env("KUBEDRILL", program()));
        let printed = run(&mut bash, "").stdout;
        let is_tame = printed.len() < 5000
            && !printed.contains(|c: char| c.is_control() && c != '\n' || c == '\u{202e}');
        let is_alive = fs::read(&canary).is_ok_and(|text| text == b"alive");
        if !(printed.contains(expected) && is_tame && is_alive) {
            failures.push(format!("{script}\n{:.600}", format!("{printed:?}")));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
}

#[test]
fn the_store_removes_only_its_own_files() {
    assert_outputs(&[
        (
            "mkdir -p $store/blobs/sha256; echo theirs >$store/blobs/sha256/$blob
             good; cat $store/blobs/sha256/$blob",
            "images/blobs was not created by kubedrill; move it away\ntheirs\n",
        ),
        (
            "mkdir $store; echo '{\"theirs\":1}' >$store/index.json; good; cat $store/index.json",
            "move it away\n{\"theirs\":1}\n",
        ),
        (
            "mkdir $store; echo 1 >$store/a.png; good; echo 2 >$store/ingest/b; \
             echo 3 >$store/blobs/sha256/c; image rm web:1 >/dev/null; cd $store; cat a.png */b */*/*",
            "\n1\n2\n3\n",
        ),
        (
            "good; rmdir $store/ingest; ln -s ../mine $store/ingest; image rm web:1",
            "ingest was not created by kubedrill",
        ),
        (
            "good; rm -r $store/blobs/sha256; ln -s ../../mine $store/blobs/sha256; good",
            "sha256 was not created by kubedrill",
        ),
    ]);
}

#[test]
fn a_damaged_store_neither_hangs_nor_reaches_the_terminal() {
    assert_outputs(&[
        (
            "mkdir $store; mkfifo $store/index.json; image list",
            "not a regular file",
        ),
        (
            "good; rm $store/index.json; good",
            "index.json: no such file",
        ),
        ("mkfifo $store; image list", "not a directory"),
        (
            "mkdir $store; ln -s ../mine/kubedrill-canary $store/index.json; image list",
            "too many levels of symbolic links",
        ),
        (
            "good; for file in $store/blobs/*/* $store/oci-layout; do rm $file; mkfifo $file; done
             good >/dev/null; image list | grep -c web:1",
            "\n1\n",
        ),
        (
            "good; for file in $store/blobs/*/*; do ln -sf /dev/zero $file; done
             good >/dev/null; image list | grep -c web:1",
            "\n1\n",
        ),
        (
            r"good; sed -i 's/web:1/\\u001b[2J/' $store/index.json; image list",
            "index.json is damaged: invalid name",
        ),
    ]);
}

#[test]
fn names_do_not_reach_the_terminal() {
    assert_outputs(&[
        (
            r#"archive "[$(named 'A\u001b[2J\u009b\u202e')]""#,
            "must be lowercase",
        ),
        (
            r#"archive "[$(named $(printf '%0100000d' 0))]""#,
            "more than 255 characters",
        ),
        (r"image pull $'A\e[2J'", "must be lowercase"),
        (r"image rm $'\e[2J'", "no such image"),
        (r"image load $'\e[2J'", "no such file"),
        (r"image load layer --name $'A\e[2J'", "must be lowercase"),
    ]);
}

#[test]
fn small_archives_cause_little_work() {
    assert_outputs(&[
        // The limit on file sizes stands in for the disk.
        (
            "ulimit -f 1000; image load /dev/zero",
            "not an image archive",
        ),
        (
            "ulimit -f 1000; yes | gzip | image load -",
            "not a tar archive",
        ),
        (
            "truncate -s 15G hole; ulimit -f 1000; archive [] --sparse",
            "sparse files are not supported",
        ),
        (
            "yes layer | head -n 20001 | tar -cf - -T - | image load -",
            "more than 20000 files",
        ),
        (
            r#"archive "$(list 257 "$(named web:1)")""#,
            "more than 256 images",
        ),
        (
            r#"archive '[{"Config":"config","Layers":'$(list 257 '"layer"')'}]'"#,
            "more than 256 layers",
        ),
        (
            r#"printf '%4000000s' '' >>config; archive "$(list 5 "$(named web:1)")""#,
            "larger than 16 MiB",
        ),
    ]);
}
