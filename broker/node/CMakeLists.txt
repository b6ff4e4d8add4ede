room(node
  SOURCES broker.c start.c stop.c vigil.c view.c conn.c registration.c assignments.c controller_registration.c controller_link.c envelope.c producer_ids.c
          auto_topics.c link.c peers.c replica_link.c quorum_link.c snapshot.c bootstrap.c format.c topic_settings.c dynamic.c synced.c
          cluster_id.c endpoint_verifier.c metadata_support.c preflight.c voter_query.c
  USES client api group replica controller quorum log metadata settings env wire base)
