//! Sign-in behind a real nginx, by the scripts in `tests/sign-in`.

use crate::common::{Place, SKEP, free_port, repository, text_of};

fn run(script: &str) {
    let mut place = Place::without_store(1);
    place.serve_rest();
    place.set("SKEP", SKEP);
    place.set("PROXY_PORT", &free_port().to_string());
    let script = repository().join("tests/sign-in").join(script);
    let output = place.command("node").arg(script).output().unwrap();
    assert!(output.status.success(), "{}", text_of(&output));
}

#[test]
#[ignore = "needs nginx and Node.js, which ./test extended installs"]
fn stored_users_sign_in_behind_nginx() {
    run("passwords.mjs");
}

#[test]
#[ignore = "needs nginx and oidc-provider, which ./test extended installs"]
fn recipes_work_with_an_openid_provider_behind_nginx() {
    run("providers.mjs");
}
