/* The ACLs, SCRAM credentials, delegation tokens and client quotas in a metadata image (Kafka's
 * AclsImage, ScramImage, DelegationTokenImage and ClientQuotasImage).
 *
 * Each entry is defined by exactly one metadata record and is immutable. It keeps its address until
 * a record replaces or removes it, or until a snapshot replaces the whole image. The rules of
 * image.h for threads, strings and iterators apply. */
#pragma once

#include "broker/metadata/image.h"
#include "common/acl/acl.h"

/* A UserScramCredentialRecord (KIP-554). The lengths of the keys are not validated. */
struct image_scram {
    const char *user;
    int8_t mechanism; /* 1 for SCRAM-SHA-256, 2 for SCRAM-SHA-512 */
    int32_t iterations;
    struct wire_bytes salt;
    struct wire_bytes stored_key;
    struct wire_bytes server_key;
};

/* A DelegationTokenRecord (KIP-48). It contains no secret. Principals have the form "User:alice",
 * and times are Unix milliseconds. */
struct image_token {
    const char *id;
    const char *owner;
    const char *requester; /* the principal that created the token (KIP-373) */
    const char *const *renewers;
    int32_t renewer_count;
    int64_t issue_ms;
    int64_t expiry_ms;
    int64_t max_ms; /* No renewal extends the token beyond this time. */
};

/* An expired token stays in the image until the controller removes it. */
static inline bool image_token_is_expired(const struct image_token *token, int64_t wall_ms)
{
    return token->expiry_ms < wall_ms || token->max_ms < wall_ms;
}

enum image_quota_type {
    IMAGE_QUOTA_USER,
    IMAGE_QUOTA_CLIENT_ID,
    IMAGE_QUOTA_IP,
    IMAGE_QUOTA_TYPES
};

/* Kafka's names of the entity types: "user", "client-id" and "ip". */
extern const char *const image_quota_type_names[IMAGE_QUOTA_TYPES];
/* Returns the entity type with this name, or IMAGE_QUOTA_TYPES if there is none. */
enum image_quota_type image_quota_type_of(struct wire_str name);

enum quota_kind {
    QUOTA_PRODUCE,
    QUOTA_FETCH,
    QUOTA_REQUEST_TIME,
    QUOTA_MUTATIONS,
    QUOTA_CONNECTIONS,
    QUOTA_KINDS
};

/* Kafka's names of the quotas, such as "producer_byte_rate". */
extern const char *const quota_keys[QUOTA_KINDS];
/* Returns the kind of quota with this name, or QUOTA_KINDS if there is none. */
enum quota_kind quota_kind_of(struct wire_str key);

/* The subject of a quota (KIP-546). Both arrays are indexed by enum image_quota_type. */
struct image_quota_entity {
    bool has[IMAGE_QUOTA_TYPES];
    const char *name[IMAGE_QUOTA_TYPES]; /* NULL stands for the default entity of that type. */
};

/* A ClientQuotaRecord: one value of one entity. */
struct image_quota {
    struct image_quota_entity entity;
    const char *key; /* such as "producer_byte_rate" */
    double value;
};

/* The kinds are listed in the order in which Kafka writes them to a snapshot. */
enum image_entry_kind { IMAGE_QUOTA, IMAGE_ACL, IMAGE_SCRAM, IMAGE_TOKEN, IMAGE_ENTRY_KINDS };

struct image_entry {
    enum image_entry_kind kind;
    union {
        struct image_quota quota;
        struct acl acl;
        struct image_scram scram;
        struct image_token token;
    };
    struct wire_bytes record; /* the framed record that creates this entry */
};

/* An element of image_delta.entries. The delta keeps both entries alive until it is cleared. */
struct image_entry_change {
    enum image_entry_kind kind;
    const struct image_entry *before; /* NULL if the entry was created */
    const struct image_entry *after;  /* NULL if the entry was removed */
};

const struct acl *image_acl(const struct image *image, const struct uuid *id);
const struct image_scram *image_scram(const struct image *image, const char *user,
                                      int8_t mechanism);
const struct image_token *image_token(const struct image *image, const char *id);
/* Returns the token whose id follows `id` in byte order, or the first token if `id` is NULL. */
const struct image_token *image_token_after(const struct image *image, const char *id);
/* Looks up exactly this entity, without falling back to defaults. */
const struct image_quota *image_quota(const struct image *image,
                                      const struct image_quota_entity *entity, const char *key);
/* Returns true if a quota names both this user and a client id. */
bool image_has_client_quota_of_user(const struct image *image, const char *user);

size_t image_entry_count(const struct image *image, enum image_entry_kind kind);
/* Visits ACLs and tokens by id, credentials by user and then mechanism, or quotas by entity and
 * then key. */
struct image_iterator image_iterate_entries(const struct image *image, enum image_entry_kind kind);
#define FOR_EACH_ENTRY(item, image, kind)                                                          \
    IMAGE_LOOP(image_entry, item, image_iterate_entries(image, kind))
/* Visits the quotas from this entity on. They are sorted by user, client id and address; for each,
 * the entities without one come first, and then the default. */
struct image_iterator image_iterate_quotas(const struct image *image,
                                           const struct image_quota_entity *from);
/* Visits the ACLs by resource name, principal and id, each in byte order, from these values on. */
struct image_iterator image_iterate_acls(const struct image *image, struct wire_str resource_name,
                                         const char *principal, const struct uuid *id);

/* A reference keeps an entry alive independently of any image, for example in an index. Both
 * functions accept NULL, and may be called only on the event-loop thread. */
const struct image_entry *image_entry_ref(const struct image_entry *entry);
void image_entry_unref(const struct image_entry *entry);
