muster_core(muster_images_core SOURCES images_core.cpp requirements.cpp)

muster_library(muster_images SOURCES images_actor.cpp fetcher.cpp replicator.cpp calls.cpp image_refresher.cpp image_places.cpp image_sizes.cpp LINKS muster_reconcile
               muster_images_core muster_host muster_rpc muster_image_files CAF::core)
