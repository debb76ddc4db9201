// The ES module shares its state with the CommonJS module.
export { LockError, LockManager, locks, privateNode, reportProgress, reportUsage } from "./index.js";
