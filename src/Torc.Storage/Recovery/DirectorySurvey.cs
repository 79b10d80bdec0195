using Torc.Storage.Disk;
using Torc.Storage.Segments;

namespace Torc.Storage.Recovery;

/// <summary>
/// The first step of recovery. It lists the files in a directory, and checks that they are this shard's log in a
/// supported format. It modifies nothing, so a rejected directory is left as it was.
/// </summary>
internal sealed class DirectorySurvey
{
    public List<FoundSegment> Segments { get; } = [];

    /// <summary>The hint files (segment indexes), by segment sequence number.</summary>
    public SortedDictionary<long, DiskFileInfo> Hints { get; } = [];

    /// <summary>The files that are preallocated for future segments, by number.</summary>
    public SortedDictionary<long, DiskFileInfo> Spares { get; } = [];

    public string? UnknownFile { get; private set; }

    /// <summary>The name of a segment whose header is unreadable or corrupt, if any.</summary>
    private string? DamagedHeader { get; set; }

    /// <summary>A valid header of this shard; null when the directory has none.</summary>
    public SegmentHeader? AnyHeader { get; private set; }

    /// <summary>The highest sequence number in the name of any segment file.</summary>
    public long SequenceMax { get; private set; }

    public static OpenOutcome Run(IDisk disk, StorageOptions options, out DirectorySurvey survey, out string error)
    {
        survey = new DirectorySurvey();
        foreach (DiskFileInfo file in disk.List())
            survey.AddFile(disk, file, options);
        OpenOutcome outcome = survey.Validate(disk, options.ShardIndex, out error);
        if (outcome != OpenOutcome.Opened)
            survey.Close();
        return outcome;
    }

    private void AddFile(IDisk disk, DiskFileInfo file, StorageOptions options)
    {
        FileRole role = FileNames.Parse(file.Name, out long number);
        switch (role)
        {
            case FileRole.Hint:
                Hints.Add(number, file);
                break;
            case FileRole.Spare:
                Spares.Add(number, file);
                break;
            case FileRole.Segment:
                var segment = new FoundSegment(file.Name, number, disk.Open(file.Name));
                Span<byte> header = stackalloc byte[SegmentHeader.Bytes];
                header.Clear();
                int length = (int)Math.Min(header.Length, file.Length);
                bool isRead = length == 0 || segment.File.Read(0, header[..length]) == DiskOutcome.Done;
                if (!isRead)
                    UnreadableLogException.ThrowIfOnlyReplica(options, file.Name);
                SegmentHeader decoded = default;
                segment.HeaderState = isRead ? SegmentHeader.Read(header, out decoded) : SegmentHeaderState.Bad;
                segment.Header = decoded;
                if (!isRead || (segment.HeaderState == SegmentHeaderState.Bad && SegmentHeader.HasMagic(header)))
                    DamagedHeader ??= file.Name;
                Segments.Add(segment);
                SequenceMax = Math.Max(SequenceMax, number);
                break;
            case FileRole.Unknown:
                UnknownFile ??= file.Name;
                break;
        }
    }

    /// <summary>
    /// Whether the only segment is the log's first, with a header that a crash tore before any record was written.
    /// </summary>
    private bool IsTornFirstSegment()
    {
        if (Segments is not [{ Sequence: 1 } first] || first.File.Length < StorageOptions.SegmentBytesMin)
            return false;
        byte[] start = new byte[StorageOptions.SegmentBytesMin];
        return first.File.Read(0, start) == DiskOutcome.Done && !start.AsSpan(SegmentHeader.Bytes).ContainsAnyExcept((byte)0);
    }

    private OpenOutcome Validate(IDisk disk, int shardIndex, out string error)
    {
        bool sawBad = false;
        foreach (FoundSegment segment in Segments)
        {
            SegmentHeader header = segment.Header;
            switch (segment.HeaderState)
            {
                case SegmentHeaderState.OtherFormat:
                    error = $"{segment.Name} has a format that this version of Torc cannot read.";
                    return OpenOutcome.OtherFormat;
                case SegmentHeaderState.Bad:
                    sawBad = true;
                    break;
                case SegmentHeaderState.Valid when header.ShardIndex != shardIndex:
                    error = $"{segment.Name} belongs to shard {header.ShardIndex}, not {shardIndex}.";
                    return OpenOutcome.OtherData;
                case SegmentHeaderState.Valid when !int.IsPow2(header.SegmentBytes)
                    || header.SegmentBytes is < StorageOptions.SegmentBytesMin or > StorageOptions.SegmentBytesMax:
                    error = $"{segment.Name} declares an invalid segment size of {header.SegmentBytes} bytes.";
                    return OpenOutcome.OtherFormat;
                case SegmentHeaderState.Valid:
                    AnyHeader ??= header;
                    if (header.LogId != AnyHeader.Value.LogId || header.SegmentBytes != AnyHeader.Value.SegmentBytes)
                    {
                        error = $"{segment.Name} belongs to a different log than the other files in its directory.";
                        return OpenOutcome.OtherData;
                    }
                    break;
            }
        }
        // Zeroed headers look like a new log, but a new log has no durable offset yet.
        bool areHeadersZeroed = AnyHeader == null && !sawBad && Segments.Count > 0
            && DurableOffsetFile.TryRead(disk, out _, out _);
        if (areHeadersZeroed)
            DamagedHeader = Segments[0].Name;
        bool hasNoLogFiles = Segments.Count == 0 && Hints.Count == 0 && Spares.Count == 0;
        if (areHeadersZeroed || (AnyHeader == null && sawBad && !IsTornFirstSegment())
            || (hasNoLogFiles && UnknownFile != null))
        {
            if (DamagedHeader != null)
            {
                error = $"the header of {DamagedHeader} cannot be read or is damaged, and no other file "
                    + "identifies the log.";
                return OpenOutcome.Unreadable;
            }
            error = $"{UnknownFile ?? Segments[0].Name} is not part of a Torc log.";
            return OpenOutcome.OtherData;
        }
        error = "";
        return OpenOutcome.Opened;
    }

    private void Close()
    {
        foreach (FoundSegment segment in Segments)
            segment.File.Dispose();
    }
}
