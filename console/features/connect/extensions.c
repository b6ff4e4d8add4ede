/* What the views of other features show of Kafka Connect, and when they poll it. */
#include "console/features/connect/screens.h"

#include "console/base/json_strings.h"
#include "console/core/app/output/listing.h"
#include "console/core/poller/services.h"
#include "console/core/snapshot/topic_usage.h"
#include "console/features/connect/facts.h"

static void connectors_value(const struct row *row, struct cell *c)
{
    const struct topic_readers *of = row->owner;
    cell_text(c, connect_uses_topic(row->item)
                     ? connect_describe_topic(of->m, row->id.name, TEXT_BUFFER)
                     : "");
}

static const struct column connectors_column = {"connectors", 10, 30,
                                                TEXT_LEFT,    4,  .value = connectors_value};

static void add_column(struct view *v)
{
    if (connect_is_polled(v->model)) {
        view_insert_columns(v, "size", &connectors_column, 1);
    }
}

const struct view_extension connect_in_topics = {"topics", 20, .add_columns = add_column};

static void name_connectors(const struct view *v, struct view_head *out)
{
    const struct model_part *part = &v->model->parts[MODEL_CONNECT];
    if (v->scope.topic != NULL && connect_is_polled(v->model)) {
        const char *users = connect_describe_topic(v->model, v->scope.topic, TEXT_BUFFER);
        view_head_text(out, STYLE_NORMAL,
                       users[0] == '\0' ? NULL : TEXT_FORMAT("connectors: %s", users));
        view_head_text(
            out, STYLE_DIM,
            part->error == NULL ? NULL : TEXT_FORMAT("connectors may be missing: %s", part->error));
    }
}

const struct view_extension connect_in_partitions = {"partitions", 20, .head = name_connectors};

static void add_users(const struct view *v, json_t *rows)
{
    const struct model *m = v->model;
    if (v->ops->rows != &object_partition || v->scope.topic == NULL || !connect_is_polled(m)) {
        return;
    }
    json_auto_t *users = json_object();
    FOR_EACH_CONNECTOR(c, m) {
        if (connector_uses_topic(c, v->scope.topic)) {
            json_object_set_new(users, c->id, json_string(c->type));
        }
    }
    JSON_FOR_EACH(row, rows) {
        json_object_set(row, "connectors",
                        m->parts[MODEL_CONNECT].error == NULL ? users : json_null());
    }
}

/* The screen always polls Connect. A shell command does so only if its output names connectors. */
static void poll_connectors(struct view_poll *p)
{
    const struct view_ops *ops = p->target->ops;
    bool names_states = p->shell != NULL && listing_of(ops)->shows_group_status &&
                        (ops->object == &object_cluster || ops->object == &object_group);
    bool names_topics =
        p->shell == NULL || (p->target->shows_details && ops->rows == &object_partition &&
                             p->shell->format != FORMAT_CSV);
    if (p->connection != NULL && (names_states || names_topics)) {
        p->scope->services = p->connection->settings;
    }
    p->scope->service_detail = names_states ? SERVICE_STATES : SERVICE_TOPICS;
}

const struct view_extension connect_in_all_views = {NULL, 20, .poll = poll_connectors,
                                                    .extend_json = add_users};
