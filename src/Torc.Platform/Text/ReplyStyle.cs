namespace Torc.Platform.Text;

/// <summary>How replies are shown.</summary>
internal enum ReplyStyle
{
    /// <summary>Uses the readable style if the output is a terminal, and the raw style otherwise.</summary>
    Auto,
    Readable,
    Raw,
    Json,

    /// <summary>Supported only by <c>torc sql</c>.</summary>
    Csv,
}
