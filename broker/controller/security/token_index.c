#include "broker/controller/security/token_index.h"

#include "common/base/hash.h"
#include "common/sasl/delegation_token.h"
#include "common/sasl/scram.h"

enum { DIGEST_BYTES = 32, BYTES_PER_WEIGHT = 512 };

struct requester {
    UT_hash_handle hh;
    int64_t weight;
    char name[];
};

/* The key is a digest of the HMAC, so that the time of a lookup reveals nothing about a secret. */
struct indexed_token {
    UT_hash_handle hh;
    uint8_t digest[DIGEST_BYTES];
    struct requester *requester;
    int64_t weight;
    char id[];
};

struct token_index {
    const char *secret_key;
    struct indexed_token *tokens;
    struct requester *requesters;
    bool is_loaded;
    char *loaded_id; /* the last id of the first pass over the image, or NULL */
    char **invalid_ids;
    size_t invalid_count;
    size_t invalid_capacity;
};

struct token_index *token_index_new(const char *secret_key)
{
    return MEM_NEW(struct token_index, .secret_key = secret_key);
}

int64_t token_index_weigh(const struct image_token *token)
{
    size_t size = strlen(token->owner) + strlen(token->requester);
    for (int32_t i = 0; i < token->renewer_count; i++) {
        size += strlen(token->renewers[i]) + sizeof(char *);
    }
    return 1 + (int64_t)(size / BYTES_PER_WEIGHT);
}

static struct indexed_token *find_token(const struct token_index *index, struct wire_bytes hmac,
                                        uint8_t digest[DIGEST_BYTES])
{
    scram_hash(SASL_SCRAM_SHA_256, hmac.data, (size_t)hmac.size, digest);
    struct indexed_token *token = HASH_GET(index->tokens, digest, DIGEST_BYTES);
    return token;
}

static void add_token(struct token_index *index, const struct image_token *token,
                      const uint8_t digest[DIGEST_BYTES])
{
    struct requester *requester =
        HASH_GET(index->requesters, token->requester, strlen(token->requester));
    if (requester == NULL) {
        size_t size = strlen(token->requester);
        requester = mem_zalloc(sizeof *requester + size + 1);
        memcpy(requester->name, token->requester, size);
        HASH_ADD_KEYPTR(hh, index->requesters, requester->name, size, requester);
    }
    struct indexed_token *indexed = mem_zalloc(sizeof *indexed + strlen(token->id) + 1);
    memcpy(indexed->id, token->id, strlen(token->id));
    memcpy(indexed->digest, digest, DIGEST_BYTES);
    indexed->requester = requester;
    indexed->weight = token_index_weigh(token);
    requester->weight += indexed->weight;
    HASH_ADD(hh, index->tokens, digest, DIGEST_BYTES, indexed);
}

static void remove_token(struct token_index *index, struct indexed_token *token)
{
    token->requester->weight -= token->weight;
    if (token->requester->weight == 0) {
        ASSERT(index->requesters != NULL);
        HASH_DEL(index->requesters, token->requester);
        mem_free(token->requester);
    }
    HASH_DEL(index->tokens, token);
    mem_free(token);
}

static void update_token(struct token_index *index, const struct image *image, const char *id)
{
    uint8_t hmac[DELEGATION_TOKEN_HMAC_BYTES];
    uint8_t digest[DIGEST_BYTES];
    delegation_token_hmac(index->secret_key, id, hmac);
    struct indexed_token *indexed =
        find_token(index, (struct wire_bytes){hmac, sizeof hmac}, digest);
    explicit_bzero(hmac, sizeof hmac);
    const struct image_token *token = image_token(image, id);
    if (token != NULL && indexed == NULL) {
        add_token(index, token, digest);
    } else if (token == NULL && indexed != NULL) {
        remove_token(index, indexed);
    }
}

void token_index_invalidate(struct token_index *index, const char *id)
{
    if (index != NULL) {
        *MEM_PUSH(index->invalid_ids, index->invalid_count, index->invalid_capacity) =
            mem_strdup(id);
    }
}

bool token_index_update_one(struct token_index *index, const struct image *image)
{
    if (index->invalid_count > 0) {
        char *id = index->invalid_ids[--index->invalid_count];
        update_token(index, image, id);
        mem_free(id);
        return true;
    }
    const struct image_token *next =
        index->is_loaded ? NULL : image_token_after(image, index->loaded_id);
    index->is_loaded = next == NULL;
    if (next != NULL) {
        update_token(index, image, next->id);
        mem_free(index->loaded_id);
        index->loaded_id = mem_strdup(next->id);
    }
    return next != NULL;
}

const char *token_index_find(const struct token_index *index, struct wire_bytes hmac)
{
    ASSERT(index->is_loaded && index->invalid_count == 0);
    uint8_t digest[DIGEST_BYTES];
    const struct indexed_token *token =
        hmac.size == DELEGATION_TOKEN_HMAC_BYTES ? find_token(index, hmac, digest) : NULL;
    return token != NULL ? token->id : NULL;
}

int64_t token_index_weight_of(const struct token_index *index, const char *requester)
{
    ASSERT(index->is_loaded && index->invalid_count == 0);
    const struct requester *found = HASH_GET(index->requesters, requester, strlen(requester));
    return found != NULL ? found->weight : 0;
}

void token_index_free(struct token_index *index)
{
    if (index == NULL) {
        return;
    }
    HASH_FOREACH(token, index->tokens) {
        remove_token(index, token);
    }
    while (index->invalid_count > 0) {
        mem_free(index->invalid_ids[--index->invalid_count]);
    }
    mem_free((void *)index->invalid_ids);
    mem_free(index->loaded_id);
    mem_free(index);
}
