// Makes a process believe that its container has this much memory. Nothing enforces the limit.
process.constrainedMemory = () => Number(process.env.OMNIKV_TEST_MEMORY_BYTES);
