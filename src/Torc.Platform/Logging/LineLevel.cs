namespace Torc.Platform.Logging;

/// <summary>The severity of a log line.</summary>
public enum LineLevel { Debug, Info, Warning, Error }
