#include "console/features/topics/held_topics.h"

#include "console/base/time_format.h"
#include "console/client/admin/private_apis.h"
#include "console/core/app/output/list_options.h"
#include "console/core/engine/selection.h"
#include "console/core/term/column.h"
#include "console/features/topics/commands.h"
#include "console/features/topics/held_topic_fields.h"

enum { STRANDED_NAMES_BYTES = 120 };

int held_topics_list(const struct options *o)
{
    LOCAL_ADMIN(admin, &o->target, o->timeout_ms);
    const struct admin_result *result = admin_list_deleted_topics(
        admin, (struct list_deleted_topics_request){WIRE_STR_NULL, .includes_backups = true,
                                                    .includes_purges = true});
    const struct list_deleted_topics_response *listed = result->response;
    struct err_text error;
    if (!admin_check(result, &error)) {
        PRINT_ERROR("%s", TEXT_SAFE(error.text));
        return 3;
    }
    struct table table;
    list_options_begin_table(&table, &held_topic_fields, admin.arena);
    FOR_EACH_ITEM(t, listed->topics) {
        table_add(&table, (struct row){{"", 0}, t, NULL});
    }
    int status = list_options_print(o, &table) ? 0 : 2;
    return fflush(stdout) == 0 ? status : 3;
}

void held_topics_query(struct action_query *q, const struct action_spec *spec,
                       UNUSED const struct model *m)
{
    q->is_optional = spec->broker != MODEL_NO_BROKER || selection_has_several_brokers(spec);
    struct list_deleted_topics_request body = {.name = WIRE_STR_NULL,
                                               .includes_backups = !q->is_optional,
                                               .leaving_broker_id = spec->broker};
    admin_list_deleted_topics(action_query_admin(q, action_query_store, &q->data), body);
}

bool held_topics_explain_stranded(const struct list_deleted_topics_response *held, int32_t broker,
                                  char out[TEXT_MAX])
{
    char *names = TEXT_BUFFER;
    int count = 0;
    int named = 0;
    FOR_EACH_ITEM(t, held->topics) {
        count += t->stranded_partition_count > 0;
        if (t->stranded_partition_count > 0 &&
            (named == 0 || strlen(names) + (size_t)t->name.size < STRANDED_NAMES_BYTES)) {
            text_add(names, "%s%s", named++ > 0 ? ", " : "", t->name.data);
        }
    }
    if (count > 0) {
        text_add(out,
                 "%sWithout broker %d, %d held topic%s cannot be fully undeleted: %s%s. Undelete "
                 "or purge first, or let the hold expire.",
                 out[0] != '\0' ? " " : "", (int)broker, count, text_plural(count),
                 TEXT_SAFE(names), named < count ? ", ..." : "");
    }
    return count > 0;
}

bool held_topics_warn_stranded(const struct action_spec *spec, char out[TEXT_MAX])
{
    const struct list_deleted_topics_response *held = spec->queried;
    if (spec->query == NULL) {
        return false;
    }
    /* The request can ask about only one broker. */
    if (held == NULL ||
        ARRAY_ANY(t, held->topics.items, held->topics.count,
                  t->stranded_partition_count < 0 || selection_has_several_brokers(spec))) {
        text_add(out, "%sHeld topics may need %s; see `barnabas topic list --deleted`.",
                 out[0] != '\0' ? " " : "", selection_describe_brokers(spec, TEXT_BUFFER));
        return true;
    }
    return held_topics_explain_stranded(held, spec->broker, out);
}

char *held_topics_describe(const struct list_deleted_topics_response_topic *t, char out[TEXT_MAX])
{
    if (t->deleted_ms == 0) {
        text_add(out, "id %s, not held", UUID_TEXT(&t->topic_id));
        return out;
    }
    text_add(out, "id %s, deleted %s, %d partition%s, %s", UUID_TEXT(&t->topic_id),
             time_format_local(t->deleted_ms, TEXT_BUFFER), (int)t->partition_count,
             text_plural(t->partition_count),
             t->expires_ms == 0 ? "only restore points"
                                : TEXT_FORMAT("%d lost", (int)t->lost_partition_count));
    return out;
}

void held_topics_format_row(const struct action_row *row, char out[TEXT_MAX])
{
    text_add(out, "%s", row->from_text);
}

/* Sends the rows one at a time, because a response does not name its topic. */
static void send_next(struct admin_request *r, const struct admin_result *previous)
{
    struct alter_deleted_topic_request *body = r->data;
    if (previous != NULL) {
        admin_request_add_row_result(r, r->result_count, previous->code, previous->message);
    }
    if (r->result_count < r->plan->row_count) {
        body->topic_id = r->plan->rows[r->result_count].topic_id;
        admin_alter_deleted_topic(admin_request_admin(r, send_next), *body);
    }
}

void held_topics_send(struct admin_request *r, struct alter_deleted_topic_request request)
{
    r->data = arena_dup(&r->arena, &request, sizeof request);
    send_next(r, NULL);
}
