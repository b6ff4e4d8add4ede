#include "broker/api/request_audit.h"

#include "broker/api/api.h"
#include "broker/env/audit.h"
#include "broker/security/access_audit.h"
#include "broker/security/authorizer.h"

enum { NAME_MAX_BYTES = 255, TEXT_MAX_BYTES = 400 };

/* Stores the event's text, which is `verb` and then `object`, in `text`. */
static struct access_event event_of(const struct request *request, enum history_kind kind,
                                    const char *verb, const char *object, char text[TEXT_MAX_BYTES])
{
    snprintf(text, TEXT_MAX_BYTES, "%s%s%s",
             request->context.is_recovery_login ? AUDIT_RECOVERY_LOGIN " " : "", verb, object);
    return (struct access_event){.kind = kind,
                                 .principal = request->context.principal->text,
                                 .host = request->context.peer.host,
                                 .text = text};
}

static void copy_name(struct wire_str name, char out[NAME_MAX_BYTES + 1])
{
    snprintf(out, NAME_MAX_BYTES + 1, "%.*s", MAX(name.size, 0), name.size > 0 ? name.data : "");
}

void request_audit_denial(const struct request *request, const struct acl_action *action)
{
    struct access_audit *audit = request->api->access_audit;
    if (!access_audit_is_enabled(audit, HISTORY_DENIAL)) {
        return;
    }
    char name[NAME_MAX_BYTES + 1];
    char verb[80];
    char text[TEXT_MAX_BYTES];
    copy_name(action->resource_name, name);
    snprintf(verb, sizeof verb, "was denied %s on %s:", acl_operation_name((int)action->operation),
             acl_resource_type_name((int)action->resource_type));
    struct access_event event = event_of(request, HISTORY_DENIAL, verb, name, text);
    event.name = name;
    event.object_type = action->resource_type == ACL_TOPIC   ? HISTORY_OBJECT_TOPIC
                        : action->resource_type == ACL_GROUP ? HISTORY_OBJECT_GROUP
                                                             : HISTORY_OBJECT_NONE;
    if (access_audit_admit(audit, &event)) {
        LOCAL_ARENA(arena);
        access_audit_write(
            audit, &event,
            arena_printf(&arena, " (%s request): %.600s",
                         wire_api_of(request->header.api_key)->name,
                         authorizer_explain_denial(request->api->authorizer, action, &arena)));
    }
}

/* `topic` may be NULL. */
static void add_use(const struct request *request, const struct access_use *use, const char *verb,
                    const char *topic)
{
    if (request->is_own) {
        return;
    }
    char text[TEXT_MAX_BYTES];
    struct access_event event =
        event_of(request, use->kind, verb, topic != NULL ? topic : "", text);
    event.object_type = topic != NULL ? HISTORY_OBJECT_TOPIC : HISTORY_OBJECT_NONE;
    event.name = topic;
    access_audit_add_use(request->api->access_audit, use, &event);
}

/* Reads are Fetch, ShareFetch and reads of set-aside data. A consumer may not appear until it gets
 * records. */
void request_audit_read(const struct request *request, const struct uuid *topic_id,
                        const char *topic)
{
    struct access_use use = {request->context.audit_client, *topic_id, HISTORY_READ_TOPIC};
    if (access_audit_is_due(request->api->access_audit, &use)) {
        add_use(request, &use, "read topic ", topic);
    }
}

void request_audit_write(const struct request *request, const struct uuid *topic_id,
                         const char *topic)
{
    struct access_use use = {request->context.audit_client, *topic_id, HISTORY_WROTE_TOPIC};
    if (access_audit_is_due(request->api->access_audit, &use)) {
        add_use(request, &use, "wrote to topic ", topic);
    }
}

/* A follower's fetches on the inter-broker listener get one line an hour, which names no topic. */
void request_audit_replication(const struct request *request)
{
    struct access_use use = {.client = request->context.audit_client, .kind = HISTORY_READ_TOPIC};
    if (access_audit_is_due(request->api->access_audit, &use)) {
        add_use(request, &use, "fetched as a replica, which may read any topic", NULL);
    }
}

void request_audit_set_aside_read(const struct request *request, struct wire_str topic)
{
    char name[NAME_MAX_BYTES + 1];
    struct access_use use = {.kind = HISTORY_READ_TOPIC};
    if (access_audit_is_due(request->api->access_audit, &use)) {
        copy_name(topic, name);
        add_use(request, &use, "read set-aside data of topic ", name);
    }
}
