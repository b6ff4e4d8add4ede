/* DescribeClientQuotas (KIP-546): lists the quotas of the entities that match a filter. */
#include "broker/api/handlers.h"
#include "broker/metadata/security_entries.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_client_quotas.h"

enum { MATCH_NAME, MATCH_DEFAULT, MATCH_ANY };

struct listing {
    struct request *request;
    struct describe_client_quotas_response *response;
    /* The filter's component for each entity type, or NULL. */
    const struct describe_client_quotas_request_component *filter[IMAGE_QUOTA_TYPES];
    const struct image_quota_entity *last; /* The entity of the response's last entry. */
    struct describe_client_quotas_response_value *next_value;
};

/* Returns 0, or a Kafka error code with a static message in *why. */
static enum kafka_error read_filter(struct listing *listing, const char **why)
{
    const struct describe_client_quotas_request *body = listing->request->body;
    FOR_EACH_ITEM(c, body->components) {
        enum image_quota_type type = image_quota_type_of(c->entity_type);
        if (type == IMAGE_QUOTA_TYPES) {
            *why = "the filter has an unknown entity type; use user, client-id or ip";
            return c->entity_type.size == 0 ? KAFKA_INVALID_REQUEST : KAFKA_UNSUPPORTED_VERSION;
        }
        if (listing->filter[type] != NULL) {
            *why = "the filter names an entity type twice";
            return KAFKA_INVALID_REQUEST;
        }
        if (c->match_type < MATCH_NAME || c->match_type > MATCH_ANY ||
            (c->match_type == MATCH_NAME) != (c->match.size >= 0)) {
            *why = "a filter needs match type 0 with a name, or match type 1 or 2 without one";
            return KAFKA_INVALID_REQUEST;
        }
        listing->filter[type] = c;
    }
    if (listing->filter[IMAGE_QUOTA_IP] != NULL && body->components.count > 1) {
        *why = "a filter cannot combine ip with user or client-id; send separate requests";
        return KAFKA_INVALID_REQUEST;
    }
    return KAFKA_NONE;
}

static bool matches(const struct listing *listing, const struct image_quota_entity *entity)
{
    const struct describe_client_quotas_request *body = listing->request->body;
    for (int type = 0; type < IMAGE_QUOTA_TYPES; type++) {
        const struct describe_client_quotas_request_component *c = listing->filter[type];
        if (c == NULL
                ? body->strict && entity->has[type]
                : !entity->has[type] || (c->match_type != MATCH_ANY &&
                                         !wire_str_equal(c->match, wire_str(entity->name[type])))) {
            return false;
        }
    }
    return true;
}

/* Compares the first `types` entity types. */
static bool is_same_entity(const struct image_quota_entity *a, const struct image_quota_entity *b,
                           int types)
{
    for (int type = 0; type < types; type++) {
        if (a->has[type] != b->has[type] ||
            !wire_str_equal(wire_str(a->name[type]), wire_str(b->name[type]))) {
            return false;
        }
    }
    return true;
}

/* Returns the number of leading entity types that the filter fixes, and stores them in *first. The
 * quotas that have those in common are adjacent. No entity has both an address and another type. */
static int find_range(const struct listing *listing, struct image_quota_entity *first)
{
    const struct describe_client_quotas_request *body = listing->request->body;
    bool excludes_others = body->strict || listing->filter[IMAGE_QUOTA_IP] != NULL;
    int type = 0;
    for (; type < IMAGE_QUOTA_TYPES; type++) {
        const struct describe_client_quotas_request_component *c = listing->filter[type];
        if (c == NULL ? !excludes_others : c->match_type == MATCH_ANY) {
            break;
        }
        first->has[type] = c != NULL;
        if (c != NULL && c->match_type == MATCH_NAME) {
            first->name[type] = wire_str_dup(&listing->request->arena, c->match);
        }
    }
    return type;
}

static void add_quota(struct listing *listing, const struct image_entry *from)
{
    struct describe_client_quotas_response *response = listing->response;
    const struct image_quota_entity *entity = &from->quota.entity;
    if (!matches(listing, entity)) {
        return;
    }
    if (listing->last == NULL || !is_same_entity(listing->last, entity, IMAGE_QUOTA_TYPES)) {
        struct describe_client_quotas_response_entry *entry =
            &response->entries.items[response->entries.count++];
        listing->last = entity;
        entry->values.items = listing->next_value;
        API_RESERVE(listing->request, entry->entity, IMAGE_QUOTA_TYPES);
        for (int type = IMAGE_QUOTA_TYPES; type-- > 0;) { /* Kafka lists the user last. */
            if (entity->has[type]) {
                entry->entity.items[entry->entity.count++] =
                    (struct describe_client_quotas_response_entity){
                        wire_str(image_quota_type_names[type]), wire_str(entity->name[type])};
            }
        }
    }
    *listing->next_value++ = (struct describe_client_quotas_response_value){
        wire_str(from->quota.key), from->quota.value};
    response->entries.items[response->entries.count - 1].values.count++;
}

/* Tests of clients compare the order in which Kafka's hash table yields the keys. The fourth key
 * makes that table grow, which moves producer_byte_rate from the end to the front. Until then, the
 * order is that of the image, which is alphabetical, except for that key. */
static void place_producer_rate(struct describe_client_quotas_response_entry *entry)
{
    struct describe_client_quotas_response_value *values = entry->values.items;
    int count = entry->values.count;
    int from = FIND_INDEX(i, count, quota_kind_of(values[i].key) == QUOTA_PRODUCE);
    int to = count < 4 ? count - 1 : 0;
    while (from >= 0 && from != to) {
        int next = from < to ? from + 1 : from - 1;
        struct describe_client_quotas_response_value moved = values[from];
        values[from] = values[next];
        values[next] = moved;
        from = next;
    }
}

static void list_quotas(struct request *request, void *message)
{
    struct describe_client_quotas_response *response = message;
    struct listing listing = {.request = request, .response = response};
    const char *why = "";
    response->error_code = read_filter(&listing, &why);
    response->error_message = wire_str(why);
    response->entries.count = -1;
    if (response->error_code == KAFKA_NONE) {
        struct image_quota_entity first = {0};
        int fixed_types = find_range(&listing, &first);
        size_t count = 0;
        IMAGE_LOOP(image_entry, entry, image_iterate_quotas(request_image(request), &first)) {
            if (!is_same_entity(&first, &entry->quota.entity, fixed_types)) {
                break;
            }
            count++;
        }
        API_RESERVE(request, response->entries, count);
        listing.next_value = arena_array(&request->arena, count, sizeof *listing.next_value);
        struct image_iterator quotas = image_iterate_quotas(request_image(request), &first);
        for (size_t i = 0; i < count; i++) {
            add_quota(&listing, image_next(&quotas));
        }
        for (int32_t i = 0; i < response->entries.count; i++) {
            place_producer_rate(&response->entries.items[i]);
        }
    }
}

void api_describe_client_quotas(struct request *request)
{
    request_respond_from_image(request, image_entry_count(request_image(request), IMAGE_QUOTA),
                               list_quotas);
}
