use super::*;

#[test]
fn default_ids_match_upstream() {
    // What `etcd` with no flags calls itself: 8e9e05c52164694d in cluster cdf818194e3a8c32.
    let id = member_id(&["http://localhost:2380".into()], "etcd-cluster", None);
    assert_eq!(id, 0x8e9e_05c5_2164_694d);
    assert_eq!(cluster_id([id]), 0xcdf8_1819_4e3a_8c32);
}
