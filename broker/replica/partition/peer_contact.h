/* Detects broken replication links between this broker and the others (peer_contact.c). Private to
 * the replica module. */
#pragma once

#include "broker/env/env.h"
#include "broker/replica/state/scan.h"

struct peer_contacts {
    struct peer *by_id;     /* A hash table of registered brokers. */
    struct env_timer timer; /* Armed while the table is not empty. */
    bool must_review;       /* A follower may be marked as unreachable. */
    int64_t last_lost_ms;   /* When a follower last became silent. */
    int64_t next_move_ms;   /* The earliest time of the next request to move leadership. */
    struct replica_scan review;
    bool may_move; /* The current review may make such requests. */
    int shrinks_logged;
};

/* Keeps contact with broker `id`, from which this broker fetches, until it is unregistered. */
void peer_contact_keep(struct replica_manager *manager, int32_t id);
/* Notes that the controller has removed broker `id` from an ISR. It fences a broker only after the
 * last such change, so the broker's silence meanwhile is no sign of a broken link. */
void peer_contact_note_removal(struct replica_manager *manager, int32_t id);
void peer_contacts_stop(struct replica_manager *manager);
