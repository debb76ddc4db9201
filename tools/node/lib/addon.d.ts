// The functions of ../addon/addon.cpp. One that takes `call` answers later, through the function given to start().
export type Session = { readonly session: unique symbol };
export type Hold = number & { readonly hold: unique symbol }; // valid until release(), decline() or drop()
export type Stop = { readonly stop: unique symbol };

export interface Addon {
  start(deliver: (call: number, failure: string | undefined, result: unknown) => void): void;
  keepAlive(isNeeded: number): void;
  connect(call: number, server: string, keyFile: string, description: string, clientId: bigint, namespace: number,
    term: number, timeout: number, lockDelay: number, resumeWithin: number, earlyGrants: number): void;
  close(call: number, session: Session, releasesAll: number): void;
  acquire(call: number, session: Session, name: string, mode: number, permits: number, size: number, wait: number,
    holdMin: number, holdMax: number, standsBy: number, resizes: number, grace: number, priority: number,
    asksToYield: number, items: string): bigint;
  acquireGroup(call: number, session: Session, mode: number, wait: number, count: number, ...names: string[]): Stop;
  convert(call: number, hold: Hold, mode: number): Stop;
  decline(hold: Hold): void;
  drop(hold: Hold): void;
  beginWork(hold: Hold, grace: number, stepsDown: number): boolean;
  list(call: number, session: Session, prefix: string): void;
  cancel(session: Session, operation: bigint): void;
  release(call: number, hold: Hold): void;
  token(hold: Hold): bigint;
  item(hold: Hold): string;
  isHeld(hold: Hold): boolean;
  isLost(hold: Hold): boolean;
  tryResume(hold: Hold): boolean;
  remainingMs(hold: Hold): number;
  shouldStepDown(hold: Hold): boolean;
  extend(hold: Hold): boolean;
  keep(call: number, hold: Hold, duration: number): void;
  setValue(call: number, hold: Hold, value: Buffer): void;
  extendKept(call: number, session: Session, handle: string, duration: number): void;
  releaseKept(call: number, session: Session, handle: string): void;
  query(call: number, session: Session, name: string): void;
  watch(call: number, session: Session, name: string): Stop;
  stop(stop: Stop): void;
  reportUsage(name: string, used: number, limit: number): void;
  reportProgress(within: number): void;
}
