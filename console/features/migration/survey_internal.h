/* A survey asks one question at a time and waits for the result. */
#pragma once

#include "console/client/admin/topics.h"

struct survey {
    struct admin admin; /* Its arena holds names and results. */
    struct connection_options *connection;
    void (*progress)(const char *object);
    struct migration_report *report;
    const char *remedy;  /* Replaces the usual remedy for a failed request, unless it is NULL. */
    const char *object;  /* What the latest question is about, such as "node 1". */
    const char *subject; /* What it reads, such as "configs". */
};

/* Shows the progress, and returns the admin with which to ask the next question. */
struct admin survey_ask(struct survey *s, const char *object, const char *subject);
/* These return true on success, and otherwise report s->object as unchecked. */
bool survey_check(const struct survey *s, const struct admin_result *result);
bool survey_check_code(const struct survey *s, enum kafka_error code);
/* Returns a name such as "topic orders" or "node 1", in the arena. */
const char *survey_name(const struct survey *s, const char *kind, const char *name);
const char *survey_node_name(const struct survey *s, int32_t id);

/* Checks the topics' configs, visibility and message formats. */
void survey_topics(struct survey *s, const struct admin_metadata *metadata);
