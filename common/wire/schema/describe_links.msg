# A private API: a node reports whether it can open connections to the nodes that it would need after a failover.
# Broker and controller listeners serve it, and it needs no quorum. See broker/server/link_probes.c.
request describe_links_request versions 0 flexible 0- key 20026
  is_probe bool 0-  # Another node tests its link. The response lists no links.
  includes_working bool 0-  # Otherwise the response omits the links that work.
  # If this is not -1, a working link with an older probe is reported as unknown, and is probed now. The others are probed
  # when their probes are 20 seconds old.
  max_age_ms int64 0- default -1
response describe_links_response versions 0 flexible 0- key 20026
  error_code int16 0-
  cluster_id string 0-
  node_id int32 0-
  wall_ms int64 0-  # The node's wall clock, as Unix time.
  uptime_ms int64 0-
  links []link 0-
    peer_id int32 0-
    is_controller bool 0-  # The peer's controller listener; otherwise its inter-broker listener.
    address string 0-  # HOST:PORT
    state int8 0-  # enum link_state
    message string 0-  # The error of the last probe, or "".
    age_ms int64 0-  # The time since the last finished probe began, or -1.
    round_trip_us int64 0-  # -1 unless the link works and the peer has this API.
    clock_offset_ms int64 0-  # How far the peer's clock is ahead. It is valid if the round trip is.
