//! `images`, `inspecti`, `imagefsinfo`, `pull` and `rmi`.

use cri::method;
use cri::v1::{self, Empty, Image};
use serde_json::json;

use crate::context::Cx;
use crate::json;
use crate::output::{self, Context as _, Details, Result, print};
use crate::table::{size, table};

const NONE: &str = "<none>";

fn spec(name: &str) -> Option<v1::ImageSpec> {
    Some(v1::ImageSpec {
        image: name.into(),
        ..Default::default()
    })
}

/// Looks an image up by name or ID.
pub(crate) fn find(cx: &Cx, name: &str) -> Result<Option<Image>> {
    Ok(cx
        .call(
            method::IMAGE_STATUS,
            &v1::ImageStatusRequest {
                image: spec(name),
                verbose: false,
            },
        )?
        .image)
}

fn repository_and_digest(image: &Image) -> (&str, &str) {
    image
        .repo_digests
        .first()
        .and_then(|name| name.split_once('@'))
        .unwrap_or((NONE, NONE))
}

fn table_rows(label: &str, values: &[String]) -> String {
    values
        .iter()
        .map(|value| format!("{label}: {value}\n"))
        .collect()
}

/// The images that match `--filter`. containerd ignores a name, which is why `image ls` works.
fn select(cx: &Cx) -> Result<Vec<Image>> {
    let mut images = cx.call(method::LIST_IMAGES, &Empty {})?.images;
    images.sort_by(|a, b| a.repo_tags.cmp(&b.repo_tags));
    for filter in cx.args.list("filter") {
        match filter.split_once('=') {
            Some(("dangling", wanted)) => {
                images.retain(|image| image.repo_tags.is_empty().to_string() == wanted)
            }
            Some(("reference", pattern)) => {
                let pattern = kube_api::pattern::compile(pattern)
                    .map_err(|error| format!("filter images: {error}"))?;
                images.retain(|image| pattern.is_match(repository_and_digest(image).0));
            }
            Some((name @ ("before" | "since"), _)) => {
                return Err(format!("--filter {name} is not part of kubedrill").into());
            }
            _ => return Err(format!("filter images: unknown filter flag: {filter}").into()),
        }
    }
    Ok(images)
}

pub(crate) fn list(cx: &Cx) -> Result {
    let list = v1::ListImagesResponse {
        images: select(cx).context("listing images")?,
    };
    if let Some(outcome) = output::structured(&cx.args, &|| json::text(&list)) {
        return outcome;
    }
    if cx.args.has("quiet") {
        return print(
            &list
                .images
                .into_iter()
                .map(|image| image.id + "\n")
                .collect::<String>(),
        );
    }
    if cx.args.has("verbose") {
        return print(&list.images.iter().map(verbose).collect::<String>());
    }
    let optional = |flag, cell: &str| {
        if cx.args.has(flag) {
            format!("\t{cell}")
        } else {
            String::new()
        }
    };
    let mut rows = vec![format!(
        "IMAGE\tTAG{}\tIMAGE ID\tSIZE{}",
        optional("digests", "DIGEST"),
        optional("pinned", "PINNED")
    )];
    for image in &list.images {
        let (repository, digest) = repository_and_digest(image);
        let mut names: Vec<_> = image
            .repo_tags
            .iter()
            .filter_map(|name| name.rsplit_once(':'))
            .collect();
        if names.is_empty() {
            names.push((repository, NONE));
        }
        let digest = optional("digests", &cx.shorten(digest));
        let pinned = optional("pinned", &image.pinned.to_string());
        let (id, size) = (cx.shorten(&image.id), size(image.size, 3));
        rows.extend(
            names
                .iter()
                .map(|(name, tag)| format!("{name}\t{tag}{digest}\t{id}\t{size}{pinned}")),
        );
    }
    print(&table(&rows))
}

fn verbose(image: &Image) -> String {
    let mut text = format!("ID: {}\n", image.id) + &table_rows("RepoTags", &image.repo_tags);
    text += &format!(
        "{}Size: {}\n",
        table_rows("RepoDigests", &image.repo_digests),
        image.size
    );
    match image.uid.map(|uid| uid.value) {
        Some(0) => text += "Uid: \n",
        Some(uid) => text += &format!("Uid: value:{uid}\n"),
        None if image.username.is_empty() => {}
        None => text += &format!("Username: {}\n", image.username),
    }
    text + if image.pinned {
        "Pinned: true\n\n"
    } else {
        "\n"
    }
}

pub(crate) fn inspect(cx: &Cx) -> Result {
    let mut ids = cx.args.rest.clone();
    if ids.is_empty() {
        ids.extend(
            select(cx)
                .context("listing images")?
                .into_iter()
                .map(|image| image.id),
        );
    }
    output::inspect(&cx.args, &ids, &|id| {
        let request = v1::ImageStatusRequest {
            image: spec(id),
            verbose: !cx.args.has("quiet"),
        };
        let response = cx
            .call(method::IMAGE_STATUS, &request)
            .context(&format!("image status for {id:?} request"))?;
        let image = response
            .image
            .ok_or_else(|| format!("no such image {id:?} present"))?;
        let names =
            table_rows("Tag", &image.repo_tags) + &table_rows("Digest", &image.repo_digests);
        let table = format!("ID: {}\n{names}Size: {}\n", image.id, size(image.size, 3));
        Ok(Details {
            status: json::value(&image),
            info: response.info,
            table,
        })
    })
}

pub(crate) fn filesystem(cx: &Cx) -> Result {
    let usage = cx
        .call(method::IMAGE_FS_INFO, &Empty {})
        .context("image filesystem info request")?;
    output::document(&cx.args, &json!({ "status": json::value(&usage) }))
}

pub(crate) fn pull(cx: &Cx) -> Result {
    let name = cx.args.id().map_err(|_| "image name cannot be empty")?;
    let auth = match (cx.args.text("creds"), cx.args.text("auth")) {
        ("", "") => None,
        (credentials, auth @ "") | (credentials @ "", auth) => {
            let (username, password) = credentials.split_once(':').unwrap_or((credentials, ""));
            Some(v1::AuthConfig {
                username: username.into(),
                password: password.into(),
                auth: auth.into(),
            })
        }
        _ => return Err("both `--creds` and `--auth` are specified".into()),
    };
    let image = cx
        .call(
            method::PULL_IMAGE,
            &v1::PullImageRequest {
                image: spec(name),
                auth,
            },
        )
        .context("pulling image")?;
    print(&format!("Image is up to date for {}\n", image.id))
}

pub(crate) fn remove(cx: &Cx) -> Result {
    let mut ids = cx.args.rest.clone();
    if cx.args.has("prune") {
        let containers = cx
            .call(method::LIST_CONTAINERS, &Default::default())?
            .containers;
        let is_unused = |image: &Image| {
            !image.pinned
                && containers
                    .iter()
                    .all(|container| container.image_id != image.id)
        };
        ids.extend(
            select(cx)?
                .into_iter()
                .filter(is_unused)
                .map(|image| image.id),
        );
    } else if cx.args.has("all") {
        ids.extend(select(cx)?.into_iter().map(|image| image.id));
    }
    output::remove_each(&cx.args, "images", &ids, &|id| {
        let image = find(cx, id).context(&format!("image status request for {id:?} failed"))?;
        let image = image.ok_or_else(|| format!("no such image {id}"))?;
        cx.call(
            method::REMOVE_IMAGE,
            &v1::RemoveImageRequest { image: spec(id) },
        )
        .context(&format!("error of removing image {id:?}"))?;
        let names = if image.repo_tags.is_empty() {
            image.repo_digests
        } else {
            image.repo_tags
        };
        print(&table_rows("Deleted", &names))
    })
}
