/* Copies, reads and deletes the objects of remote segments, in the layout of Aiven's
 * tiered-storage-for-apache-kafka 1.x. broker/log/FORMAT.md describes the layout.
 *
 * The functions that take a struct remote_call block, so only jobs may call them. The module keeps
 * no state, and any number of jobs may use it at once. The functions return the errors of
 * broker/env/object_store.h, and also:
 *   ERR_CORRUPT      An object is damaged or too short, or disagrees with the segment's metadata.
 *   ERR_UNSUPPORTED  A manifest has an unknown version, or an object exceeds a limit below.
 *   ERR_ACCESS       The key pair that a segment needs is not configured, or is unusable.
 *   ERR_INVALID      The segment's metadata does not yield a valid key.
 * `text` (if not NULL) names the object.
 *
 * Source: KIP-405; Kafka's RemoteStorageManager. */
#pragma once

#include "broker/config/remote_storage_config.h"

enum {
    REMOTE_CHUNK_MAX_BYTES = 64 << 20, /* for compressed or encrypted segments only */
    REMOTE_INDEX_MAX_BYTES = 256 << 20
};

struct remote_call {
    struct object_call objects;
    const struct remote_storage_config *config;
};

/* The fields of a segment's metadata that locate its objects. The struct borrows its pointers. */
struct remote_location {
    const char *topic;
    struct uuid topic_id;
    int32_t partition;
    struct uuid segment_id;
    int64_t start_offset;
    struct slice custom_metadata; /* Usually empty. The plug-in may store the key in it. */
    bool may_borrow; /* That key may be of another topic, if remote_objects_borrow() wrote it. */
};

enum remote_object { REMOTE_OBJECT_LOG, REMOTE_OBJECT_INDEXES, REMOTE_OBJECT_MANIFEST };

/* Stores the key of one of the segment's objects in `key`. Does not block. */
enum err remote_objects_key(const struct remote_storage_config *config,
                            const struct remote_location *location, enum remote_object object,
                            char key[OBJECT_KEY_MAX_BYTES + 1], struct err_text *text);

/* Returns the custom metadata with which a restored topic reads the objects of `source`, which must
 * have a valid key. remote_objects_delete() leaves the objects of such a borrowed segment alone. */
struct slice remote_objects_borrow(const char *key_prefix, const struct remote_location *source,
                                   struct arena *arena);
bool remote_objects_is_borrowed(struct slice custom_metadata);

/* Returns the custom metadata that gives a segment `key_prefix` in place of the configured one. */
struct slice remote_objects_set_prefix(const char *key_prefix, struct arena *arena);
/* Returns true if the custom metadata gives its segment exactly this prefix. */
bool remote_objects_has_prefix(struct slice custom_metadata, const char *key_prefix);

/* The files that accompany a segment. Each has the content of the local file in Kafka's format. */
enum remote_index {
    REMOTE_INDEX_OFFSET,
    REMOTE_INDEX_TIME,
    REMOTE_INDEX_PRODUCER_SNAPSHOT, /* The producer state at the next segment's base offset. */
    REMOTE_INDEX_LEADER_EPOCH,      /* All epochs from the log start to the segment's end. */
    REMOTE_INDEX_TRANSACTION,       /* Empty if the segment has no abort marker. */
    REMOTE_INDEXES
};

struct remote_upload {
    struct remote_location location;
    struct env_file *file; /* The segment's .log file. It may be open with ENV_OPEN_DIRECT. */
    int32_t position;      /* The first byte to upload, where a batch begins. */
    int32_t size;          /* The bytes from there to the end. Compaction may have left none. */
    /* If `file` is NULL, this supplies the next batches, which it has checked. They may be none. */
    enum err (*read_batches)(void *ctx, struct slice *batches, struct err_text *text);
    void *ctx;
    struct slice indexes[REMOTE_INDEXES];
    /* The manifest repeats these fields of the metadata record. */
    int64_t end_offset; /* The last offset, inclusive. */
    int64_t max_timestamp_ms;
    int64_t event_timestamp_ms;
    int32_t broker_id;
};

/* Uploads a segment's three objects, the manifest last. They are encrypted if the settings ask for
 * that, and never compressed. In addition to the store's memory, the call holds one batch, a copy
 * of the indexes, and with encryption one chunk.
 *
 * The very bytes that are sent are checked: they must be intact batches, as defined in
 * broker/log/format/segment_checker.h. If they are not, or if the file cannot be read, *file_failed
 * is set and no object is created.
 *
 * After any other error some objects may exist; remove them with remote_objects_delete(). */
enum err remote_objects_upload(const struct remote_call *call, const struct remote_upload *upload,
                               bool *file_failed, struct err_text *text);

/* Deletes a segment's objects, of which any may be missing. Set `unfinished` unless the copy is
 * known to have finished; the remains of interrupted uploads are then discarded too. */
enum err remote_objects_delete(const struct remote_call *call,
                               const struct remote_location *location, bool unfinished,
                               struct err_text *text);

/* A parsed manifest, which every read of its segment needs. It is immutable, so jobs may share it.
 * It takes about 200 bytes, and 4 more for each compressed chunk. */
struct remote_manifest;

/* Downloads a segment's manifest with one request. `segment_bytes` is the size in the segment's
 * metadata. On success the caller owns *out. */
enum err remote_objects_read_manifest(const struct remote_call *call,
                                      const struct remote_location *location, int32_t segment_bytes,
                                      struct remote_manifest **out, struct err_text *text);
/* Returns a substitute for a lost manifest if the log object has the size of a plain segment, and
 * otherwise NULL. Takes one request. Reads of indexes with it return ERR_NOT_FOUND. */
struct remote_manifest *remote_objects_assume_manifest(const struct remote_call *call,
                                                       const struct remote_location *location,
                                                       int32_t segment_bytes);
bool remote_manifest_is_assumed(const struct remote_manifest *manifest);
void remote_manifest_free(struct remote_manifest *manifest); /* NULL is allowed. */
size_t remote_manifest_memory_bytes(const struct remote_manifest *manifest);
/* Returns the number of bytes that are downloaded and decoded as a unit: 1 for a plain segment, and
 * otherwise its chunk size. A read that starts and ends at multiples of it wastes nothing. */
int32_t remote_manifest_alignment(const struct remote_manifest *manifest);
/* Returns the size of an index in bytes, which is 0 if the segment does not have it. */
int32_t remote_manifest_index_bytes(const struct remote_manifest *manifest,
                                    enum remote_index index);
/* Returns ERR_CORRUPT unless the log or indexes object, which has this key, must have this size. */
enum err remote_manifest_check_size(const struct remote_manifest *manifest,
                                    enum remote_object object, const char *key, int64_t size,
                                    struct err_text *text);

/* Appends exactly the bytes [at, at + size) of the original segment file to `out`, with one
 * request. The range must be within the segment and not empty. The caller must check the batches'
 * CRCs. For a compressed or encrypted segment, the call also holds the chunks that overlap the
 * range. After an error the size of `out` is unchanged. */
enum err remote_objects_read_log(const struct remote_call *call,
                                 const struct remote_location *location,
                                 const struct remote_manifest *manifest, int32_t at, int32_t size,
                                 struct bytes *out, struct err_text *text);

/* Appends an index to `out`, with one request, or none if the index is empty or absent. Indexes
 * that Barnabas wrote and encrypted ones are verified. The plug-in's plain indexes have no
 * checksum. After an error the size of `out` is unchanged. */
enum err remote_objects_read_index(const struct remote_call *call,
                                   const struct remote_location *location,
                                   const struct remote_manifest *manifest, enum remote_index index,
                                   struct bytes *out, struct err_text *text);

/* Checks that the log and indexes objects exist and have the sizes in the manifest, with two
 * requests. Sets *was_rewritten if the store's checksum of either has changed since the upload.
 * Only reading them then tells damage from a harmless copy. Sets *lacks_checksum if the store or
 * the manifest has no checksum to compare. */
enum err remote_objects_check(const struct remote_call *call,
                              const struct remote_location *location,
                              const struct remote_manifest *manifest, bool *was_rewritten,
                              bool *lacks_checksum, struct err_text *text);

/* Checks that every configured key pair is usable. For the check at startup. */
enum err remote_objects_check_keys(const struct remote_call *call, struct err_text *text);
