namespace Torc.Commands.Json.Fragments;

/// <summary>Aborts a read that is too long for one turn of the shard, so that it can run on another thread.</summary>
internal sealed class LongReadException : Exception;
