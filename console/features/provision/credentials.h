/* The passwords of a cluster, the certificates that its hosts have ever had, and the stages of a
 * rotation (common/docs/credentials.md). Nothing here does I/O, except for drawing random numbers.
 *
 * A node with the files of one stage works with nodes of the stage before and of the stage after.
 */
#pragma once

#include "common/base/credentials_summary.h"
#include "common/sasl/mechanism.h"

struct json_t;

/* Each stage leads only to the next, and the last to ROTATION_NONE. */
enum rotation_stage { ROTATION_NONE, ROTATION_ACCEPT_BOTH, ROTATION_USE_NEW, ROTATION_DROP_OLD };
enum rotation_kind {
    ROTATE_NODES = 1,
    ROTATE_ADMIN = 2,
    ROTATE_METRICS = 4,
    ROTATE_CA = 8,
    ROTATE_ALL = 15
};
enum password_id { PASSWORD_ADMIN, PASSWORD_NODE, PASSWORD_RECOVERY, PASSWORD_METRICS, PASSWORDS };

struct password {
    const char *current; /* NULL for the metrics of a cluster that has never had that password */
    const char *other; /* the new or the old one while both are accepted, or NULL */
    /* After `cluster init --recover`: the hashes of the passwords that the hosts accepted, which
     * are unknown. They are separated by commas, and accepted until the last stage. Otherwise NULL.
     */
    const char *lost_hashes;
};

enum certificate_state {
    CERTIFICATE_VALID,
    CERTIFICATE_SUPERSEDED, /* The last stage of the rotation withdraws it. */
    CERTIFICATE_WITHDRAWN,  /* It is revoked as soon as no host needs it. */
    CERTIFICATE_REVOKED
};

struct certificate_record {
    int32_t node_id; /* -1 for a CA */
    const char *id;  /* from certificates_identify() */
    enum certificate_state state;
    bool is_in_use; /* The current command gives it to the node. This is not stored. */
};

struct credentials {
    struct password passwords[PASSWORDS];
    /* A SCRAM user has one password for each mechanism, so stage 2 uses the other one. */
    enum sasl_mechanism admin_mechanism;
    enum rotation_stage stage;
    int kinds; /* of the rotation in progress */
    /* Both are 0 in a cluster that 0.11.0 created. Its first rotation adds the revocation list in
     * stage 1, and requires the nodes' certificates from stage 3. */
    int32_t crl_number;
    bool requires_certificates;
    int32_t version;                           /* the crl_number at the start of the last stage */
    int32_t previous_version;                  /* as in struct credentials_summary */
    char stage_id[CREDENTIALS_STAGE_ID_BYTES]; /* as in struct credentials_summary */
    struct certificate_record *records;        /* A copy of this struct shares them. */
    size_t record_count;
};

struct credentials credentials_create(struct arena *arena);
/* Sets the kinds of a new rotation from `names`, the argument of --rotate. Returns ERR_INVALID for
 * wrong names, or if they are not those of the rotation in progress. */
enum err credentials_choose_kinds(struct credentials *c, const char *names, struct arena *arena,
                                  struct err_text *text);
/* Starts the rotation of the chosen kinds, or moves it to the next stage. The caller checks that
 * the nodes have finished the current one. */
void credentials_advance(struct credentials *c, struct arena *arena);
/* Returns true from `cluster init --recover` until the last stage of its rotation. */
bool credentials_are_recovered(const struct credentials *c);
/* Returns the argument of --rotate that continues the rotation. */
const char *credentials_name_kinds(const struct credentials *c, struct arena *arena);
/* Returns true if `after` has just entered `stage` of a rotation that includes `kind`. */
bool credentials_enter(const struct credentials *before, const struct credentials *after,
                       enum rotation_stage stage, enum rotation_kind kind);
enum sasl_mechanism credentials_other_mechanism(const struct credentials *c);

/* Finds or adds a record. The result is valid until the next call. */
struct certificate_record *credentials_record(struct credentials *c, int32_t node_id,
                                              const char *id, struct arena *arena);
/* Withdraws every certificate that the node has ever had. */
void credentials_withdraw(struct credentials *c, int32_t node_id);
/* Revokes the withdrawn certificates that are not in use, and raises crl_number if there are any.
 */
void credentials_revoke(struct credentials *c);

/* These convert to and from members of cluster.json. Decoding returns false for a damaged file. */
void credentials_encode(const struct credentials *c, struct json_t *document);
bool credentials_decode(struct json_t *document, struct arena *arena, struct credentials *out);
