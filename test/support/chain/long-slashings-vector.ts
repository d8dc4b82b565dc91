// Import this before devnet/chain/preset.ts. The correlated penalty then comes 32 epochs after a slashing, which leaves
// time for several balance proofs. A chain in a child process inherits the variable.
process.env.CHAIN_SLASHINGS_EPOCHS = '64'
