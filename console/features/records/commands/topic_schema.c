#include <jansson.h>

#include "console/base/json_strings.h"
#include "console/core/app/options.h"
#include "console/core/poller/session.h"
#include "console/features/records/commands.h"
#include "console/features/records/formats/record_decoder.h"
#include "console/features/records/formats/schema_text.h"
#include "console/features/records/scan/scanner.h"

/* The end of a partition can hold tombstones, which have no schema. */
enum { LAST_RECORDS = 20 };

struct search {
    struct session session;
    struct scan_report report;
    struct message *newest;
};

static bool is_preferred(const struct message *m, const struct message *other)
{
    bool has_value = m->value.raw.size >= 0;
    return has_value != (other->value.raw.size >= 0)
               ? has_value
               : m->partition == other->partition || m->timestamp_ms >= other->timestamp_ms;
}

static void on_record(void *ctx, const struct message *m)
{
    struct search *s = ctx;
    if (!m->is_marker && (s->newest == NULL || is_preferred(m, s->newest))) {
        mem_free(s->newest);
        s->newest = message_copy(m);
    }
}

static void on_progress(void *ctx, const struct scan_report *report)
{
    struct search *s = ctx;
    s->report = *report;
    if (report->finished) {
        session_stop(&s->session);
    }
}

static bool build_query(const struct options *o, struct query *q, struct err_text *error)
{
    if (!topic_parse_operand(o, q, error)) {
        return false;
    }
    q->from = (struct position){POSITION_BEFORE_END, LAST_RECORDS};
    q->skips_decoding = true;
    if (o->word_count == 1) {
        return true;
    }
    err_set(error, "expected TOPIC-PARTITION and an offset, such as orders-0 1042");
    bool valid = q->partition != ANY_PARTITION && position_parse(o->words[1], 0, &q->from) &&
                 q->from.kind == POSITION_OFFSET;
    q->to = q->from;
    return valid;
}

static json_t *schema_json(const struct record_schema *schema, const char *problem)
{
    if (schema->format == NULL && problem == NULL) {
        return json_null();
    }
    json_t *references = JSON_ARRAY_OF(f, schema->files, schema->file_count - 1,
                                       json_pack("{ss ss}", "name", f->name, "schema", f->text));
    return json_pack("{so ss? ss? ss? ss? so so so?}", "id",
                     schema->id > 0 ? json_integer(schema->id) : json_null(), "guid",
                     schema->guid[0] != '\0' ? schema->guid : NULL, "type",
                     schema->format != NULL ? schema->format->type : NULL, "message",
                     schema->message, "schema",
                     schema->file_count > 0 ? schema->files[schema->file_count - 1].text : NULL,
                     "references", references, "rules",
                     JSON_ARRAY_OF(rule, schema->rules.entries, schema->rules.number,
                                   json_text_encode(rule->text)),
                     "error", problem != NULL ? json_string(TEXT_SAFE(problem)) : NULL);
}

static int print_schemas(const struct options *o, const char *topic, const struct message *m)
{
    struct record_decoder *decoder = record_decoder_new(o->target.settings, topic, o->timeout_ms);
    json_auto_t *object =
        json_pack("{si sI}", "partition", (int)m->partition, "offset", (json_int_t)m->offset);
    LOCAL_BYTES(text);
    int status = 0;
    bytes_printf(&text, "partition %d, offset %" PRId64 "\n", (int)m->partition, m->offset);
    for (enum message_part part = 0; part < MESSAGE_PART_COUNT; part++) {
        struct record_schema schema;
        struct err_text error;
        enum err e;
        while ((e = record_decoder_describe(decoder, m, part, (int64_t)(uv_hrtime() / 1000000),
                                            &schema, &error)) == ERR_BUSY) {
            uv_sleep(RECORD_DECODER_POLL_MS);
        }
        const char *problem = e == ERR_NONE ? NULL : error.text;
        schema_text_append(&schema, part, problem, &text);
        json_object_set_new(object, message_part_name(part), schema_json(&schema, problem));
        status = problem != NULL ? 1 : status;
    }
    if (o->format == FORMAT_JSON) {
        json_text_print(object, stdout);
    } else {
        fputs((char *)text.data, stdout);
    }
    record_decoder_free(decoder);
    return status;
}

static int print_result(const struct options *o, const char *topic, const struct search *s)
{
    int status = s->newest != NULL ? print_schemas(o, topic, s->newest) : 1;
    if (s->report.problem_count > 0) {
        topic_print_notice(s->report.problem);
        return s->report.partitions == 0 ? 3 : 1;
    }
    if (s->newest == NULL) {
        topic_print_notice(
            o->word_count == 1
                ? TEXT_FORMAT("%s has no record near its end", o->words[0])
                : TEXT_FORMAT("%s has no record at offset %s", o->words[0], o->words[1]));
    }
    return status;
}

int topic_schema_run(const struct options *o)
{
    static const struct scanner_events events = {on_record, on_progress};
    struct search s = {0};
    struct scanner *scanner = NULL;
    struct query query;
    struct err_text error;
    session_open(&s.session, NULL, NULL);
    if (build_query(o, &query, &error)) {
        scanner =
            scanner_new(&s.session.loop, &o->target, &query, o->timeout_ms, &events, &s, &error);
    }
    bool has_started = scanner != NULL;
    if (has_started) {
        session_run(&s.session);
    } else {
        topic_print_notice(error.text);
    }
    scanner_free(scanner);
    session_close(&s.session);
    int status = has_started ? print_result(o, query.topic, &s) : 2;
    mem_free(s.newest);
    query_free(&query);
    return status;
}
