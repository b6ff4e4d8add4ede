/* Selects records of a topic: the partitions, the range and the conditions that must all hold. */
#pragma once

#include "console/base/text_format.h"
#include "console/core/text/shared_options.h"
#include "console/features/records/formats/message.h"

enum { QUERY_MAX_TERMS = 16, QUERY_TAIL_RECORDS = 100 };

enum position_kind {
    POSITION_EARLIEST,
    /* A number of records before the end. Markers and records that the query omits as aborted or
     * uncommitted do not count; the query's terms play no part. */
    POSITION_BEFORE_END,
    POSITION_OFFSETS_BEFORE_END, /* Needs no search, but may leave fewer records. */
    POSITION_OFFSET,
    POSITION_TIME
};

/* A position that applies to each partition separately. */
struct position {
    enum position_kind kind;
    int64_t value; /* A count, an offset, or Unix time in ms. */
};

enum term_kind {
    TERM_KEY,    /* The key equals the text. */
    TERM_VALUE,  /* The value or the name of its type contains the text. */
    TERM_HEADER, /* A header equals NAME=VALUE, or has the name NAME. */
    TERM_TEXT    /* The key, the value, their types or a header contains the text. */
};

struct query_term {
    enum term_kind kind;
    const char *source; /* The text as it was typed. */
    struct wire_str header_name;
    struct wire_bytes text;
    struct wire_bytes binary; /* The bytes that text such as 0x1f00 also stands for, or null. */
};

struct offset_range {
    int64_t next;
    int64_t end; /* Exclusive. */
};

struct query {
    struct arena arena; /* Owns the strings. */
    const char *topic;
    int32_t partition; /* A partition, or ANY_PARTITION for all. */
    struct position from;
    struct position to;        /* An offset or a time is inclusive. */
    bool follow;               /* Continue with new records. `to` must be the end of the log. */
    bool committed_only;       /* Omit aborted and uncommitted records. */
    bool skips_decoding;       /* Deliver keys and values without asking for their schemas. */
    bool only_resolves_ranges; /* Deliver no records; see scanner_unread_range(). */
    /* If not NULL, the offsets to read in each selected partition; borrowed. `from` and `to` then
     * only filter by time, and the scan waits at an open transaction instead of passing it. */
    const struct offset_range *ranges;
    int range_count;
    /* By partition, an offset that replaces `from` if it is within the log; borrowed. */
    const int64_t *start_offsets;
    int start_offset_count;
    /* A later scan starts where this one ends. With `committed_only`, a partition therefore ends
     * before an open transaction, whose records neither scan would otherwise deliver. */
    bool is_continued;
    struct query_term terms[QUERY_MAX_TERMS];
    int term_count;
    const char *jq; /* An expression for the records that meet the terms (jq_filter.h), or NULL. */
};

/* Parses POSITION_USAGE. Returns false if `word` is invalid. */
bool position_parse(const char *word, int64_t now_ms, struct position *out);
/* Like position_parse, but "latest" and "" include the last QUERY_TAIL_RECORDS records. */
bool position_parse_browsing(const char *word, int64_t now_ms, struct position *out);

/* Selects every record that the partition or topic now has. Release `q` with query_free(). */
void query_init(struct query *q, const char *topic, int32_t partition);
void query_free(struct query *q);
/* Selects the range from `from` to the end. A position relative to the end also follows the log. */
void query_seek(struct query *q, struct position from);
/* Sets "from", "to", "partition" or "jq", or adds a "key", "value", "header" or "text" term.
 * Returns false with a message if the value is invalid. */
bool query_set(struct query *q, const char *name, const char *value, int64_t now_ms,
               struct err_text *error);
/* If *line starts with NAME=VALUE or NAME="VALUE" for one of the NULL-terminated `names`, advances
 * *line, copies VALUE into `arena` and returns NAME. Otherwise returns NULL. */
const char *query_next_assignment(const char **line, const char *const names[], struct arena *arena,
                                  const char **value);
/* Returns where the first word `jq=...` or `--jq` of `line` starts, or the end of the line. */
const char *query_find_jq(const char *line);
/* Applies a line such as `timeout key=K from=2h jq=.value.id`. The expression is the rest of the
 * line. Each other word or "phrase" is a text term. */
bool query_parse(struct query *q, const char *line, int64_t now_ms, struct err_text *error);

/* Returns true if the query has a term or an expression. */
bool query_is_search(const struct query *q);
bool query_has_term(const struct query *q, enum term_kind kind);
bool query_covers_time(const struct query *q, int64_t timestamp_ms);
/* Returns true for an aborted or uncommitted record of a query that has `committed_only`. */
bool query_omits(const struct query *q, const struct message *m);
/* Evaluates the terms, case-sensitively, on both the bytes and the decoded form of each field. */
bool query_matches(const struct query *q, const struct message *m);
/* Appends the terms and the range, such as `key is "7", from earliest to latest`. */
void query_describe(const struct query *q, char out[TEXT_MAX]);
