/* An in-memory copy of a directory on the simulated disk. Tests restore it between corruptions. */
#pragma once

#include "common/base/buf.h"
#include "tests/sim/env/sim.h"

enum { DIR_IMAGE_FILES_MAX = 128 };

struct file_image {
    char path[160];
    struct bytes content;
};

struct dir_image {
    struct sim_node *node;
    char root[64];
    struct file_image files[DIR_IMAGE_FILES_MAX];
    int count;
};

void dir_image_save(struct dir_image *image, struct sim_node *node, const char *root);
void dir_image_free(struct dir_image *image);
/* Replaces the directory with the saved copy. The node must be stopped. */
void dir_image_restore(const struct dir_image *image);
/* Asserts that files whose names end in `suffix` are unchanged. Ignores the clean shutdown file,
 * the segment manifest and the lock file. */
void dir_image_assert_unchanged(const struct dir_image *image, const char *suffix);
struct file_image *dir_image_find(struct dir_image *image, const char *path);
