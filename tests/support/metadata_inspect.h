/* Gives tests read access to internals of the metadata image and the controller. */
#pragma once

#include "broker/metadata/image.h"

struct controller;

/* Returns true if both images have the same contents, offset and epoch. */
bool image_equal(const struct image *a, const struct image *b);
bool image_delta_empty(const struct image_delta *delta);

/* Returns the epoch in which the controller is active, or -1 if it is inactive. */
int32_t controller_epoch(const struct controller *controller);
const struct image *controller_committed_image(const struct controller *controller);
