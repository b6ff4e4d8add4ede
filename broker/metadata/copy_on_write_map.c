/* A node's reference count is the number of maps and parent nodes that point to it. A node is
 * private to a map only if every node on the path from the root has one reference. A modification
 * therefore descends from the root and copies each shared node (node_unshare). Copying a node adds
 * a reference to its children, which marks them as shared in turn. */
#include "broker/metadata/copy_on_write_map.h"

struct pmap_node {
    uint32_t refs;
    int32_t height;
    struct pmap_node *left;
    struct pmap_node *right;
    struct pmap_value *value;
    size_t key_size;
    uint8_t key[];
};

static struct pmap_node *node_ref(struct pmap_node *node)
{
    if (node != NULL) {
        ASSERT(node->refs > 0);
        node->refs++;
    }
    return node;
}

static void node_unref(struct pmap_node *node)
{
    if (node == NULL || --node->refs > 0) {
        return;
    }
    ASSERT(node->value->refs > 0);
    node_unref(node->left);
    node_unref(node->right);
    pmap_value_unref(node->value);
    mem_free(node);
}

static struct pmap_node *node_new(struct pmap_key key, struct pmap_value *value)
{
    struct pmap_node *node = mem_zalloc(sizeof *node + key.size);
    node->refs = 1;
    node->height = 1;
    node->value = value;
    node->key_size = key.size;
    if (key.size > 0) {
        memcpy(node->key, key.data, key.size);
    }
    return node;
}

/* Returns a tree node that is safe to modify: `node` itself if it has one reference, otherwise a
 * copy. Takes over the caller's reference to `node`. */
static struct pmap_node *node_unshare(struct pmap_node *node)
{
    ASSERT(node->refs > 0);
    if (node->refs == 1) {
        return node;
    }
    struct pmap_node *copy = node_new((struct pmap_key){node->key, node->key_size}, node->value);
    copy->value->refs++;
    copy->height = node->height;
    copy->left = node_ref(node->left);
    copy->right = node_ref(node->right);
    node->refs--;
    return copy;
}

static int key_compare(struct pmap_key key, const struct pmap_node *node)
{
    size_t size = key.size < node->key_size ? key.size : node->key_size;
    if (size > 0 && *(const uint8_t *)key.data != node->key[0]) { /* As for most topic IDs. */
        return *(const uint8_t *)key.data - node->key[0];
    }
    int order = size == 0 ? 0 : memcmp(key.data, node->key, size);
    if (order != 0) {
        return order;
    }
    return key.size < node->key_size ? -1 : key.size > node->key_size;
}

static int32_t node_height(const struct pmap_node *node)
{
    return node == NULL ? 0 : node->height;
}

static void update_height(struct pmap_node *node)
{
    int32_t left = node_height(node->left);
    int32_t right = node_height(node->right);
    node->height = (left > right ? left : right) + 1;
}

/* Performs an AVL right rotation and returns the new subtree root. `node` must not be shared with
 * another map, because it is modified in place. */
static struct pmap_node *rotate_right(struct pmap_node *node)
{
    ASSERT(node->refs == 1 && node->left != NULL);
    struct pmap_node *new_root = node_unshare(node->left);
    node->left = new_root->right;
    new_root->right = node;
    update_height(node);
    update_height(new_root);
    return new_root;
}

static struct pmap_node *rotate_left(struct pmap_node *node)
{
    ASSERT(node->refs == 1 && node->right != NULL);
    struct pmap_node *new_root = node_unshare(node->right);
    node->right = new_root->left;
    new_root->left = node;
    update_height(node);
    update_height(new_root);
    return new_root;
}

static struct pmap_node *balance(struct pmap_node *node)
{
    int32_t balance_factor = node_height(node->left) - node_height(node->right);
    ASSERT(balance_factor >= -2 && balance_factor <= 2);
    if (balance_factor > 1) {
        if (node_height(node->left->left) < node_height(node->left->right)) {
            node->left = rotate_left(node_unshare(node->left));
        }
        return rotate_right(node);
    }
    if (balance_factor < -1) {
        if (node_height(node->right->right) < node_height(node->right->left)) {
            node->right = rotate_right(node_unshare(node->right));
        }
        return rotate_left(node);
    }
    update_height(node);
    return node;
}

static struct pmap_node *insert(struct pmap_node *node, struct pmap_key key,
                                struct pmap_value *value, bool *added)
{
    if (node == NULL) {
        *added = true;
        return node_new(key, value);
    }
    node = node_unshare(node);
    int order = key_compare(key, node);
    if (order == 0) {
        pmap_value_unref(node->value);
        node->value = value;
        return node;
    }
    if (order < 0) {
        node->left = insert(node->left, key, value, added);
    } else {
        node->right = insert(node->right, key, value, added);
    }
    return balance(node);
}

/* Removes the node with the smallest key from the subtree, and returns the new subtree root. The
 * removed node is stored in *first and is safe to modify. */
static struct pmap_node *detach_first(struct pmap_node *node, struct pmap_node **first)
{
    node = node_unshare(node);
    if (node->left == NULL) {
        struct pmap_node *rest = node->right;
        node->right = NULL;
        *first = node;
        return rest;
    }
    node->left = detach_first(node->left, first);
    return balance(node);
}

static struct pmap_node *erase(struct pmap_node *node, struct pmap_key key)
{
    ASSERT(node != NULL);
    node = node_unshare(node);
    int order = key_compare(key, node);
    if (order < 0) {
        node->left = erase(node->left, key);
        return balance(node);
    }
    if (order > 0) {
        node->right = erase(node->right, key);
        return balance(node);
    }
    struct pmap_node *left = node->left;
    struct pmap_node *right = node->right;
    node->left = NULL;
    node->right = NULL;
    node_unref(node);
    if (right == NULL) {
        return left;
    }
    struct pmap_node *new_root = NULL;
    right = detach_first(right, &new_root);
    new_root->left = left;
    new_root->right = right;
    return balance(new_root);
}

struct pmap pmap_clone(const struct pmap *map)
{
    return (struct pmap){node_ref(map->root), map->count};
}

void pmap_clear(struct pmap *map)
{
    node_unref(map->root);
    *map = (struct pmap){0};
}

/* Rotations turn the private part of the tree into a list, so the position needs no stack. */
bool pmap_clear_slice(struct pmap *map, int64_t *nodes_left)
{
    while (map->root != NULL && map->root->refs == 1) {
        struct pmap_node *node = map->root;
        struct pmap_node *left = node->left;
        if (*nodes_left <= 0) {
            return false;
        }
        if (left != NULL && left->refs == 1) {
            node->left = left->right;
            left->right = node;
            map->root = left;
        } else {
            map->root = node->right;
            node->right = NULL;
            node_unref(node);
            --*nodes_left;
        }
    }
    pmap_clear(map);
    return true;
}

struct pmap_value *pmap_get(const struct pmap *map, struct pmap_key key)
{
    const struct pmap_node *node = map->root;
    while (node != NULL) {
        int order = key_compare(key, node);
        if (order == 0) {
            return node->value;
        }
        node = order < 0 ? node->left : node->right;
    }
    return NULL;
}

void pmap_put(struct pmap *map, struct pmap_key key, struct pmap_value *value)
{
    ASSERT(value != NULL && value->refs > 0);
    bool added = false;
    map->root = insert(map->root, key, value, &added);
    map->count += added;
    ASSERT(map->root->refs == 1 && map->root->height < PMAP_HEIGHT_MAX);
}

struct pmap_value **pmap_unshare(struct pmap *map, struct pmap_key key)
{
    for (struct pmap_node **at = &map->root; *at != NULL;) {
        *at = node_unshare(*at);
        int order = key_compare(key, *at);
        if (order == 0) {
            return &(*at)->value;
        }
        at = order < 0 ? &(*at)->left : &(*at)->right;
    }
    return NULL;
}

bool pmap_remove(struct pmap *map, struct pmap_key key)
{
    if (pmap_get(map, key) == NULL) {
        return false;
    }
    ASSERT(map->count > 0);
    map->root = erase(map->root, key);
    map->count--;
    return true;
}

struct pmap_iterator pmap_iterate(const struct pmap *map, struct pmap_key from)
{
    struct pmap_iterator iterator = {0};
    for (const struct pmap_node *node = map->root; node != NULL;) {
        if (key_compare(from, node) <= 0) {
            iterator.pending[iterator.count++] = node;
            node = node->left;
        } else {
            node = node->right;
        }
    }
    return iterator;
}

struct pmap_value *pmap_next(struct pmap_iterator *iterator)
{
    if (iterator->count == 0) {
        return NULL;
    }
    const struct pmap_node *next = iterator->pending[--iterator->count];
    for (const struct pmap_node *node = next->right; node != NULL; node = node->left) {
        iterator->pending[iterator->count++] = node;
    }
    return next->value;
}
