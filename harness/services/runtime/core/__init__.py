"""What all parts of the runtime use: the link to the simulator, the scheduler, patches, paths and errors."""
